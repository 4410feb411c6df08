package status_test

import (
	"log"
	"net/http"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/status"
)

func Example() {
	node, err := nekton.Start(nekton.Config{Join: []string{"10.0.0.7"}, KeyFile: "keys"})
	if err != nil {
		log.Fatal(err)
	}
	http.Handle("/cluster/", status.Handler(node))
	log.Fatal(http.ListenAndServe(":8080", nil))
}

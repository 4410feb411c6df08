package sim_test

import (
	"fmt"
	"log"

	"github.com/nekton-go/nekton/sim"
)

// A process crash is detected within a second. A host that stops responding takes a suspicion timeout.
func Example() {
	for _, fault := range []string{"kill", "poweroff"} {
		c := sim.New(sim.LAN())
		for _, command := range []string{"start a,b,c,d", "wait 1m", fault + " d"} {
			if err := c.Do("%s", command); err != nil {
				log.Fatal(err)
			}
		}
		err := c.Do("expect a,b,c hold d dead within 1s")
		fmt.Println(fault, "is detected within a second:", err == nil)
	}
	// Output:
	// kill is detected within a second: true
	// poweroff is detected within a second: false
}

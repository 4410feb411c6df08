package status_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/status"
)

func TestNoRouteReadsARequestBody(t *testing.T) {
	const upload = "--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"file\"\r\n\r\ncontent\r\n--x--\r\n"
	handler := status.Handler(healthy("a", "b"), "localhost")
	for _, route := range []string{"", "live", "ready", "serving", "report.json", "cluster.json", "member.json?name=a", "key.json?key=k"} {
		body := strings.NewReader(upload)
		r := httptest.NewRequest(http.MethodGet, "http://localhost/"+route, body)
		r.Header.Set("Content-Type", "multipart/form-data; boundary=x")
		handler.ServeHTTP(httptest.NewRecorder(), r)
		if body.Len() < len(upload) {
			t.Errorf("/%s has read the body", route)
		}
	}
}

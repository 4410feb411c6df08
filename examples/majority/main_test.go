//go:build examples

package main

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

func TestTheMinorityRefusesWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := []string{"store-0", "store-1", "store-2", "store-3", "store-4"}
		c := nektontest.NewCluster(t, nekton.Start, names...)
		c.WaitAgreed()
		c.Split(names[:2]) // partition these two from the other three
		time.Sleep(10 * time.Second)
		for i, name := range names {
			store := guard(c.Running()[name], http.NotFoundHandler())
			response := httptest.NewRecorder()
			store.ServeHTTP(response, httptest.NewRequest(http.MethodPut, "/key", nil))
			if rejected := response.Code == http.StatusServiceUnavailable; rejected != (i < 2) {
				t.Errorf("%s responds with %d: %s", name, response.Code, response.Body)
			}
		}
	})
}

func TestTheMinorityServesReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "store-0", "store-1")
		c.Crash("store-1")
		time.Sleep(10 * time.Second)
		store := guard(c.Running()["store-0"], http.NotFoundHandler())
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodOptions} {
			response := httptest.NewRecorder()
			store.ServeHTTP(response, httptest.NewRequest(method, "/key", nil))
			if response.Code == http.StatusServiceUnavailable {
				t.Errorf("%s is rejected: %s", method, response.Body)
			}
		}
	})
}

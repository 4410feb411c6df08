package apitest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

func TestEveryInvalidSettingIsErrConfig(t *testing.T) {
	host := new(nektontest.Network).Host("a")
	many := map[string]any{}
	for i := range 17 {
		many[strings.Repeat("k", i+1)] = make([]byte, nekton.MaxValue)
	}
	for want, config := range map[string]nekton.Config{
		"127.0.0.1:99999":  {Listen: "127.0.0.1:99999"},
		"127.0.0.1:http":   {Listen: "127.0.0.1:http"},
		`"127.0.0.1:"`:     {Listen: "127.0.0.1:"},
		":-1":              {Listen: ":-1", Network: host},
		"nekton/shard/x":   {Values: map[string]any{"nekton/shard/x": 1}, Network: host},
		`"channel"`:        {Values: map[string]any{"channel": make(chan int)}, Network: host},
		`"large"`:          {Values: map[string]any{"large": make([]byte, nekton.MaxValue+1)}, Network: host},
		"record too large": {Values: many, Network: host},
		`Voters has "b"`:   {Name: "a", SingleProcess: true, Voters: []string{"b"}, Network: host},
	} {
		for _, zone := range []string{"", "\n"} { // it is reported beside other problems too
			config.Zone = zone
			if _, err := nekton.Start(config); !errors.Is(err, nekton.ErrConfig) || !strings.Contains(err.Error(), want) {
				t.Errorf("the error is %.300v, want ErrConfig with %s", err, want)
			}
		}
	}
	if _, err := nekton.Start(nekton.Config{Advertise: "10.0.0.1:99999", Network: host}); !errors.Is(err, nekton.ErrConfig) {
		t.Errorf("for Advertise, the error is %v", err)
	}
}

func TestAnEmptyResultOfDiscoverIsReported(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		var found []string
		n := c.start(func(config *nekton.Config) {
			began := time.Now()
			config.Join = nil
			config.Discover = func(context.Context) ([]string, error) {
				if time.Since(began) > time.Minute {
					found = []string{"n0"}
				}
				return found, nil
			}
		})
		if err := n.WaitJoined(c.Context()); err != nil {
			c.Error(err)
		}
		c.until(10*time.Second, "it is logged", func() bool { return c.log.Count("Config.Discover returns no address") == 1 })
		c.until(time.Minute, "the node joins after all", func() bool { return c.all(2) })
	})
}

func TestAHangingDiscoverIsReportedAndDelaysNoSeed(t *testing.T) {
	for _, obeysContext := range []bool{true, false} {
		virtual(t, 1, nil, func(c *cluster) {
			release := make(chan struct{})
			defer close(release)
			c.start(func(config *nekton.Config) {
				config.Discover = func(ctx context.Context) ([]string, error) {
					if !obeysContext {
						<-release
					}
					<-ctx.Done()
					return nil, ctx.Err()
				}
			})
			c.until(1100*time.Millisecond, "the node joins through its seed", func() bool { return c.all(2) })
			c.until(20*time.Second, "it is logged", func() bool { return c.log.Count("Config.Discover times out") == 1 })
		})
	}
}

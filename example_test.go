package nekton_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/nekton-go/nekton"
)

// pair starts a cluster of two nodes on this machine.
func pair(ctx context.Context) (first, second *nekton.Node) {
	first, err := nekton.Start(nekton.Config{Name: "first", Listen: "localhost:0"})
	if err != nil {
		log.Fatal(err)
	}
	self, _ := first.Member("first")
	second, err = nekton.Start(nekton.Config{
		Name: "second", Listen: "localhost:0", Join: []string{self.Addr.String()}, Values: map[string]any{"cores": 8},
	})
	if err != nil {
		log.Fatal(err)
	}
	if err := second.WaitJoined(ctx); err != nil {
		log.Fatal(err)
	}
	return first, second
}

// Events starts with the current members, so most applications need only one loop.
func Example() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	first, second := pair(ctx)
	defer first.Close()
	for e := range first.Events(ctx) {
		fmt.Println(e)
		if e.Kind == nekton.Joined && e.Member.Name == "second" {
			second.Close()
		}
		if e.Kind == nekton.Gone {
			break
		}
	}
	// Output:
	// first joined
	// second joined
	// second gone: left
}

// To wait for events in a select, turn them into signals on a channel, and read the members after each. Signals that the receiver misses
// are merged into one.
func ExampleNode_Events_channel() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	first, second := pair(ctx)
	defer first.Close()
	defer second.Close()

	changed := make(chan struct{}, 1)
	go func() {
		for range first.Events(ctx) {
			select {
			case changed <- struct{}{}:
			default:
			}
		}
	}()
	for {
		select {
		case <-changed:
			if len(first.Members()) == 2 {
				fmt.Println("both members are listed")
				return
			}
		case <-ctx.Done():
			return
		}
	}
	// Output: both members are listed
}

func ExampleGet() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	first, second := pair(ctx)
	defer first.Close()
	defer second.Close()
	for range first.Events(ctx) {
		m, _ := first.Member("second")
		if cores, err := nekton.Get[int](m, "cores"); err == nil {
			fmt.Println("second has", cores, "cores")
			break
		}
	}
	// Output: second has 8 cores
}

func ExampleNode_Ask() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	first, second := pair(ctx)
	defer first.Close()
	defer second.Close()
	first.Handle("greet", func(m nekton.Message) ([]byte, error) {
		return []byte("hello " + m.From), nil
	})
	answer, err := second.Ask(ctx, "first", "greet", nil)
	fmt.Println(string(answer), err)
	// Output: hello second <nil>
}

// The error of Ask says whether a request may be repeated.
func ExampleNode_Ask_errors() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	first, second := pair(ctx)
	defer first.Close()
	defer second.Close()

	first.Handle("reserve", func(nekton.Message) ([]byte, error) { return nil, errors.New("sold out") })
	for _, name := range []string{"first", "third"} {
		response, err := second.Ask(ctx, name, "reserve", nil)
		var remote *nekton.AnswerError
		switch {
		case err == nil:
			fmt.Println(name, "responded:", string(response))
		case errors.As(err, &remote):
			fmt.Println(name, "returned an error:", remote.Text)
		case errors.Is(err, nekton.ErrMaybeHandled):
			fmt.Println(name, "may have handled it: retry only an idempotent request")
		default:
			fmt.Println(name, "has not handled it: a retry is safe")
		}
	}
	// Output:
	// first returned an error: sold out
	// third has not handled it: a retry is safe
}

func ExampleWAN() {
	fmt.Printf("%+v\n", nekton.WAN())
	// Output:
	// {ProbeInterval:5s ProbeTimeout:3s SuspicionMult:6 ForgivenPause:0s GossipInterval:500ms PushPullInterval:1m0s NoIdleStreams:false}
}

// Watch yields the current values, then each change, and an error when a value is gone.
func ExampleWatch() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	first, second := pair(ctx)
	defer first.Close()
	for v := range nekton.Watch[int](ctx, first, "cores") {
		if v.Err != nil {
			fmt.Println(v.Member.Name, "has none")
			break
		}
		fmt.Println(v.Member.Name, "has", v.Value)
		if v.Value == 8 {
			second.Set("cores", 16)
		} else {
			second.Close()
		}
	}
	// Output:
	// second has 8
	// second has 16
	// second has none
}

// Every other member handles a sender's broadcasts once, and in order.
func ExampleNode_Broadcast() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	first, second := pair(ctx)
	defer first.Close()
	defer second.Close()
	invalid := make(chan string, 2)
	first.Handle("invalidate", func(m nekton.Message) ([]byte, error) {
		invalid <- string(m.Body)
		return nil, nil
	})
	for _, key := range []string{"user/7", "user/8"} {
		if err := second.Broadcast("invalidate", []byte(key)); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println(<-invalid, <-invalid)
	// Output: user/7 user/8
}

func ExampleParseKeys() {
	keys, err := nekton.ParseKeys([]byte("MIuB0MzMzQ1vfZBWvCxCuuzbN5K5mGkyMoXpu6RrgHY= # since May\nnone\n"))
	fmt.Println(len(keys), len(keys[0]), len(keys[1]), err)
	_, err = nekton.ParseKeys([]byte("308b81d0cccccd0d6f7d9056bc2c42baecdb3792b99869323285e9bba46b8076"))
	fmt.Println(err)
	// Output:
	// 2 32 0 <nil>
	// nekton: keys: line 1 is written in hex; want base64, as from openssl rand -base64 32
}

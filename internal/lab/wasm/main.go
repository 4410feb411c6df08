//go:build js

// Command wasm is the WebAssembly build of the lab's simulator, for static hosting. It runs in a web worker, and exports the JavaScript
// function ask(question, json).
package main

import (
	"context"
	"encoding/json"
	"syscall/js"

	"github.com/nekton-go/nekton/internal/lab"
)

func main() {
	var simulator lab.Simulator
	js.Global().Set("ask", js.FuncOf(func(_ js.Value, args []js.Value) any {
		answer, err := ask(&simulator, args[0].String(), args[1].String())
		if err != nil {
			answer, _ = json.Marshal(map[string]string{"error": err.Error()})
		}
		return string(answer)
	}))
	js.Global().Call("ready")
	select {} // keeps the program alive so that JavaScript can call ask
}

func ask(simulator *lab.Simulator, question, body string) ([]byte, error) {
	if question == "texts" {
		texts, err := simulator.Texts()
		if err != nil {
			return nil, err
		}
		return json.Marshal(texts)
	}
	var r lab.Request
	if err := json.Unmarshal([]byte(body), &r); err != nil {
		return nil, err
	}
	answer, err := simulator.Answer(context.Background(), r)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

// A kit for nodes that speak Maelstrom's protocol: messages, timers, random numbers and stable storage.
//
// Under `lockstep sim --bin` the laboratory provides all of them, so the program runs in virtual time and a seed repeats
// its run. Anywhere else it runs in real time, and its storage is only memory. Handlers run one at a time. They must
// start no goroutines, and must not let the order in which they walk a map decide what they do.
package main

import (
	"bufio"
	"encoding/json"
	"math/rand"
	"os"
	"time"
)

// Body is the body of a message that is sent.
type Body = map[string]any

// Message is one that has arrived.
type Message struct {
	Sender string
	Type   string `json:"type"`
	ID     *int64 `json:"msg_id"`
	body   json.RawMessage
}

// Decode reads the body into a struct or a map.
func (message Message) Decode(into any) { must(json.Unmarshal(message.body, into)) }

// Handlers is what a program defines. OnStart is also called after a crash.
type Handlers interface {
	OnStart(node *Node)
	OnTimer(name string)
	OnMessage(message Message)
}

// Node has what handlers may call.
type Node struct {
	ID      string   `json:"node_id"`
	Nodes   []string `json:"node_ids"`
	virtual bool
	now     int64
	dice    *rand.Rand
	stored  map[string]json.RawMessage
	timers  map[string]int64
	output  *bufio.Writer
}

func (node *Node) Send(dest string, body Body) {
	node.emit(Body{"src": node.ID, "dest": dest, "body": body})
}

func (node *Node) Reply(request Message, body Body) {
	if request.ID != nil {
		body["in_reply_to"] = *request.ID
	}
	node.Send(request.Sender, body)
}

// SetTimer has OnTimer called once, after that time. Setting a timer again moves it.
func (node *Node) SetTimer(name string, milliseconds int) {
	node.timers[name] = node.now + int64(milliseconds)
	node.call("timer", name, milliseconds)
}

func (node *Node) CancelTimer(name string) {
	delete(node.timers, name)
	node.call("timer", name, nil)
}

// Now is in milliseconds.
func (node *Node) Now() int64 { return node.now }

// Random is from 0 to count - 1.
func (node *Node) Random(count int) int { return node.dice.Intn(count) }

// Store keeps a copy that survives a crash. It goes through JSON, which has only exported fields. Nil deletes.
func (node *Node) Store(key string, value any) {
	text, err := json.Marshal(value)
	must(err)
	node.stored[key] = text
	node.call("store", key, node.stored[key])
}

// Load changes nothing if nothing is stored.
func (node *Node) Load(key string, into any) {
	if text := node.stored[key]; text != nil && string(text) != "null" {
		must(json.Unmarshal(text, into))
	}
}

// Note makes a remark for traces and pictures.
func (node *Node) Note(text string) { node.call("note", text) }

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func (node *Node) emit(line any) { must(json.NewEncoder(node.output).Encode(line)) }

func (node *Node) call(words ...any) {
	if node.virtual {
		node.emit(words)
	}
}

type step struct {
	Now, Seed  int64
	Src, Timer string
	Stored     map[string]json.RawMessage
	Body       json.RawMessage
}

func (node *Node) handle(handlers Handlers, step step) {
	message := Message{body: step.Body}
	node.now = step.Now
	if step.Body == nil {
		delete(node.timers, step.Timer)
		handlers.OnTimer(step.Timer)
	} else if message.Decode(&message); message.Type == "init" {
		message.Sender = step.Src
		message.Decode(node)
		if node.virtual {
			node.dice, node.stored = rand.New(rand.NewSource(step.Seed)), step.Stored
		}
		node.Reply(message, Body{"type": "init_ok"})
		handlers.OnStart(node)
	} else {
		message.Sender = step.Src
		handlers.OnMessage(message)
	}
	node.call("done")
	must(node.output.Flush())
}

// Run handles messages until the input ends. What the node prints goes to its log.
func Run(handlers Handlers) {
	began, input := time.Now(), json.NewDecoder(os.Stdin)
	node := &Node{dice: rand.New(rand.NewSource(began.UnixNano())), stored: map[string]json.RawMessage{},
		timers: map[string]int64{}, output: bufio.NewWriter(os.Stdout)}
	_, node.virtual = os.LookupEnv("LOCKSTEP_KIT")
	os.Stdout = os.Stderr
	node.call("kit")
	must(node.output.Flush())
	steps := make(chan step)
	go func() {
		for next := (step{}); input.Decode(&next) == nil; next = (step{}) {
			if node.virtual {
				node.handle(handlers, next)
			} else {
				steps <- next
			}
		}
		os.Exit(0)
	}()
	for {
		var due <-chan time.Time
		next := step{Now: -1}
		if !node.virtual {
			for name, at := range node.timers {
				if next.Now < 0 || at < next.Now {
					next, due = step{Now: at, Timer: name}, time.After(time.Duration(at)*time.Millisecond-time.Since(began))
				}
			}
		}
		select {
		case next = <-steps:
		case <-due:
		}
		next.Now = time.Since(began).Milliseconds()
		node.handle(handlers, next)
	}
}

// A set that only grows, and survives crashes and partitions: a node stores it, and keeps telling it to others.
//
//	go build node.go lockstep_kit.go
//	lockstep sim --bin ./node --workload g-set --nemesis partition,kill,loss --nemesis-interval 1 --seeds 1..20
package main

type growingSet struct {
	*Node
	elements []int
	has      map[int]bool
}

func (set *growingSet) learn(elements ...int) {
	for _, element := range elements {
		if !set.has[element] {
			set.elements, set.has[element] = append(set.elements, element), true
		}
	}
}

func (set *growingSet) OnStart(node *Node) {
	var stored []int
	*set = growingSet{node, []int{}, map[int]bool{}}
	set.Load("elements", &stored)
	set.learn(stored...)
	set.SetTimer("gossip", 100)
}

func (set *growingSet) OnTimer(name string) {
	set.Send(set.Nodes[set.Random(len(set.Nodes))], Body{"type": "gossip", "elements": set.elements})
	set.SetTimer("gossip", 100)
}

func (set *growingSet) OnMessage(message Message) {
	var body struct {
		Element  int
		Elements []int
	}
	message.Decode(&body)
	switch message.Type {
	case "add":
		set.learn(body.Element)
		set.Store("elements", set.elements)
		set.Reply(message, Body{"type": "add_ok"})
	case "read":
		set.Reply(message, Body{"type": "read_ok", "value": set.elements})
	case "gossip":
		set.learn(body.Elements...)
	}
}

func main() { Run(&growingSet{}) }

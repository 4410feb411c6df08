package broadcast

import (
	"testing"
	"time"
)

func TestRepeatedRequestsInOnePacketDrawABoundedResponse(t *testing.T) {
	c := newCluster(t, 2)
	sender := c.nodes[0]
	c.sendAtRate(sender, 1000, maxRequested*time.Millisecond)
	request := piece{kind: kindRequest, sequence: sender.sender.sequence.id, seq: 1}
	for seq := range uint64(maxRequested - 1) {
		request.more = append(request.more, seq+2)
	}
	for packet := range 2 {
		for range 15 {
			sender.Receive(c.now, sender.view, "n1", request.encode())
		}
		if got := len(sender.Ready(c.now, sender.view).Packets); got != maxReplies {
			t.Errorf("packet %d is answered with %d, want %d", packet, got, maxReplies)
		}
	}
}

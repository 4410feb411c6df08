package entries

import "github.com/nekton-go/nekton/swim"

// PieceOverhead is the most that a piece takes in a packet besides its own bytes. Pieces are to a packet what entries are to a frame.
const PieceOverhead = 3

// AddPiece adds a piece to a packet, and takes its size off the room that is left.
func AddPiece(p *swim.Packet, piece []byte) {
	p.Pieces = append(p.Pieces, piece)
	p.Room -= len(piece) + PieceOverhead
}

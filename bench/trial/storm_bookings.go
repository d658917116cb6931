package trial

import (
	"context"
	"fmt"

	"lockstep/bench/cluster"
	"lockstep/router/client"
)

// bookingsSchema is the part of featureSchema in which the users compete for rooms.
var bookingsSchema = struct{ tables, procedures string }{
	tables: `
  bookings: {key: [room, user], columns: {room: {type: int}, user: {type: string}, AGE}}`,
	procedures: `
  book:
    params: {room: int, user: string}
    body: |
      scan bookings prefix [params.room] count as others
      require others == 0 else taken
      insert bookings {room: params.room, user: params.user}`,
}

// bookingRight continues userRole. The procedure sees all bookings, but adds only the caller's.
const bookingRight = `
call: [{procedure: book, writes: {bookings: row.user == caller.user}}]`

// booking is a row of bookings. Those that must be refused have a negative room.
type booking struct {
	Room int
	User string
}

// book tries to get the room of a round, and to book another one in the other user's name.
func (t *userTrial) book(ctx context.Context, cl *client.Client, u, other *stormUser) error {
	for _, b := range []booking{{u.rounds, u.name}, {-u.rounds, other.name}} {
		doc, id := fmt.Appendf(nil, `{"procedure":"book","params":{"room":%d,"user":%q}}`, b.Room, b.User), client.NewID()
		err := persist(ctx, 0, func() error {
			_, err := cl.Transact(ctx, t.group, doc, id)
			return err
		})
		if err == nil {
			u.booked = append(u.booked, b)
		}
		if unlessDenied(err) != nil && !client.HasCode(err, "taken") {
			return err
		}
	}
	return nil
}

// checkBookings checks that no room is booked twice or for another user, and that no booking is lost.
func (t *userTrial) checkBookings(ctx context.Context) error {
	guests := map[int]string{}
	err := cluster.EachRow(ctx, t.cluster, t.group, "bookings", func(b booking) {
		if b.Room < 0 {
			t.found("in round %d, another user booked a room for %s", -b.Room, b.User)
		}
		if guests[b.Room] != "" {
			t.found("room %d is booked twice", b.Room)
		}
		guests[b.Room] = b.User
	})
	if err != nil {
		return err
	}
	for _, u := range t.users {
		for _, b := range u.booked {
			if guests[b.Room] != b.User {
				t.found("the acknowledged booking of room %d for %s is missing", b.Room, b.User)
			}
		}
	}
	if len(guests) == 0 {
		t.found("no user could ever book a room")
	}
	return nil
}

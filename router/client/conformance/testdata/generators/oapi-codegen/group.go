package main

import (
	"context"

	shop "generators/generated/group"
)

// useGroup calls the client of the group's own description.
func useGroup(ctx context.Context) {
	c := must(shop.NewClientWithResponses(server, shop.WithRequestEditorFn(authorize)))
	order := shop.PlaceOrderInput{Id: "9007199254740993", Item: "tea", Discount: new(shop.Int64("5"))}
	once := &shop.CallPlaceOrderParams{IdempotencyKey: new("order-1")}
	rs := must(c.CallPlaceOrderWithResponse(ctx, once, order))
	first := given(rs.JSON200, rs.Body)
	expect(first.Result.Item, "tea")
	expect(must(first.Result.Id.Int64()), 1<<53+1)
	expect(must(first.Result.Discount.Int64()), 5)
	rs = must(c.CallPlaceOrderWithResponse(ctx, once, order))
	expect(given(rs.JSON200, rs.Body), first)

	page := must(c.ListOrdersWithResponse(ctx, &shop.ListOrdersParams{Index: new("by_item"), Prefix: &[]string{"tea"}}))
	expect(given(page.JSON200, page.Body).Rows, []shop.OrdersRow{first.Result})

	order.Item = ""
	rs = must(c.CallPlaceOrderWithResponse(ctx, nil, order))
	expect(given(rs.ApplicationproblemJSON409, rs.Body).Code, "no_item")
}

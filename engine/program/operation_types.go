package program

import "lockstep/engine/lang"

// operations declares the operations by name. It is read-only. Durations are in milliseconds.
var operations = map[string]operationType{
	"loss.report":  {0, []Param{scalarParam("request", lang.KBytes)}, nil},
	"loss.repair":  {0, []Param{scalarParam("request", lang.KBytes)}, nil},
	"part.prepare": {0, []Param{scalarParam("request", lang.KBytes)}, nil},
	"part.decide":  {0, []Param{scalarParam("request", lang.KBytes)}, nil},

	"topic.receive_untried": {2, []Param{scalarParam("lease", lang.KInt), scalarParam("max", lang.KInt), scalarParam("newest", lang.KBool)}, usesConsumer},

	"topic.append":    {1, []Param{scalarParam("messages", lang.KBytes)}, usesTopicEnd},
	"topic.housekeep": {1, nil, nil},
	"topic.configure": {3, []Param{scalarParam("config", lang.KBytes), scalarParam("end", lang.KBool), scalarParam("revision", lang.KUint), scalarParam("start", lang.KBool)}, usesDeadLetters},
	"topic.seek":      {2, []Param{scalarParam("end", lang.KBool), scalarParam("revision", lang.KUint)}, usesWholeTopic},
	"topic.remove":    {2, nil, usesWholeTopic},
	"topic.pause":     {2, []Param{scalarParam("paused", lang.KBool)}, usesConsumer},
	"topic.receive":   {2, []Param{scalarParam("lease", lang.KInt), scalarParam("max", lang.KInt)}, usesConsumer},
	"topic.ack":       {2, []Param{stringsParam("receipts")}, usesConsumer},
	"topic.retry":     {2, []Param{scalarParam("after", lang.KInt), scalarParam("reason", lang.KString), stringsParam("receipts")}, usesConsumer},
	"topic.release":   {2, []Param{scalarParam("after", lang.KInt), stringsParam("receipts")}, usesConsumer},
	"topic.extend":    {2, []Param{scalarParam("lease", lang.KInt), stringsParam("receipts")}, usesConsumer},
	"topic.redrive":   {2, []Param{scalarParam("max", lang.KInt)}, usesConsumer},
	"topic.discard":   {2, []Param{scalarParam("offsets", lang.KBytes)}, usesWholeTopic},

	"timer.call":    {0, []Param{scalarParam("id", lang.KString)}, nil},
	"timer.run":     {1, []Param{scalarParam("after", lang.KInt), scalarParam("due", lang.KInt)}, nil},
	"timer.miss":    {1, []Param{scalarParam("after", lang.KInt), scalarParam("count", lang.KInt), scalarParam("until", lang.KInt)}, nil},
	"timer.run_in":  {1, []Param{scalarParam("after", lang.KInt), scalarParam("due", lang.KInt), zoneParam, zoneOffsetParam}, nil},
	"timer.miss_in": {1, []Param{scalarParam("after", lang.KInt), scalarParam("count", lang.KInt), scalarParam("until", lang.KInt), zoneParam, zoneOffsetParam}, nil},
	"timer.expire":  {1, []Param{scalarParam("rows", lang.KInt)}, nil},
	"timer.tick":    {0, nil, nil},
	"timer.pause":   {1, nil, nil},
	"timer.resume":  {1, []Param{scalarParam("skip", lang.KBool)}, nil},
	"timer.rerun":   {1, nil, nil},
	"timer.retry":   {0, []Param{scalarParam("id", lang.KString)}, nil},
	"timer.forget":  {0, []Param{scalarParam("id", lang.KString)}, nil},

	"file.write":     {1, []Param{scalarParam("data", lang.KBytes), scalarParam("key", lang.KString), scalarParam("step", lang.KBytes)}, usesFile},
	"file.remove":    {1, []Param{scalarParam("only", lang.KBytes)}, usesFile},
	"file.cancel":    {1, []Param{scalarParam("key", lang.KString), scalarParam("own", lang.KBool), scalarParam("owner", lang.KString)}, usesFile},
	"file.housekeep": {0, nil, nil},

	"coordinator.begin":  coordinatorStep(),
	"coordinator.hold":   coordinatorStep(),
	"coordinator.commit": coordinatorStep(),
	"coordinator.abort":  coordinatorStep(),
	"coordinator.expire": coordinatorStep(),
	"coordinator.adopt":  coordinatorStep(),
	"coordinator.finish": {0, []Param{scalarParam("attempts", lang.KBytes)}, nil},
}

// laterOperations has the first format of operations that are newer than their subject. It is read-only.
var laterOperations = map[string]uint32{
	"topic.receive_untried": 7,

	"file.cancel":   7,
	"topic.discard": 7,
	"timer.run_in":  7,
	"timer.miss_in": 7,
}

var zoneParam, zoneOffsetParam = scalarParam("zone", lang.KString), scalarParam("zone_offset", lang.KInt)

func coordinatorStep() operationType {
	return operationType{params: []Param{scalarParam("hold", lang.KInt), scalarParam("incarnation", lang.KUint), scalarParam("record", lang.KBytes)}}
}

// OperationStep is the step in the aborts of operations.
const OperationStep = "operation"

func scalarParam(name string, kind lang.Kind) Param { return Param{name, lang.Type{Kind: kind}} }

func stringsParam(name string) Param {
	return Param{name, lang.Type{Kind: lang.KList, Elem: &lang.Type{Kind: lang.KString}}}
}

func usesFile(targets []string) []Use {
	return []Use{{Step: OperationStep, File: targets[0], Right: FileWrite, Writes: true}}
}

func usesTopicEnd(targets []string) []Use {
	return []Use{{Step: OperationStep, Topic: targets[0], Right: TopicAppend, Writes: true}}
}

func usesWholeTopic(targets []string) []Use {
	return []Use{{Step: OperationStep, Topic: targets[0], Right: TopicConsume, Writes: true}}
}

func usesConsumer(targets []string) []Use {
	uses := usesWholeTopic(targets)
	uses[0].Consumer = targets[1]
	return uses
}

// usesDeadLetters takes a third target: the topic for dead letters, which may be empty.
func usesDeadLetters(targets []string) []Use {
	if targets[2] == "" {
		return usesWholeTopic(targets)
	}
	return append(usesWholeTopic(targets), usesTopicEnd(targets[2:])...)
}

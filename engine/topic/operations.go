package topic

import (
	"lockstep/engine/lang"
	"lockstep/engine/program"
)

const (
	opAppend    = "topic.append"
	opHousekeep = "topic.housekeep"
	opConfigure = "topic.configure"
	opSeek      = "topic.seek"
	opRemove    = "topic.remove"
	opPause     = "topic.pause"
	opReceive   = "topic.receive"
	opAck       = "topic.ack"
	opRetry     = "topic.retry"
	opRelease   = "topic.release"
	opExtend    = "topic.extend"
	opRedrive   = "topic.redrive"
	opDiscard   = "topic.discard"

	opReceiveUntried = "topic.receive_untried"
	opAckAndReceive  = "topic.ack_and_receive"
	opReconfigure    = "topic.reconfigure"
)

// Operations declares the operations of topics. Their targets are a topic and then a consumer.
// Durations are in milliseconds.
func Operations() program.Operations {
	after, lease, most := program.IntParam("after"), program.IntParam("lease"), program.IntParam("max")
	end, revision := program.BoolParam("end"), program.UintParam("revision")
	receipts := program.Param{Name: "receipts", Type: lang.Type{Kind: lang.KList, Elem: &lang.Type{Kind: lang.KString}}}
	return program.Operations{
		opAppend:    {Targets: 1, Uses: usesTopicEnd, AddsData: true, Params: []program.Param{program.BytesParam("messages")}},
		opHousekeep: {Targets: 1},
		opConfigure: {Targets: 3, Uses: usesDeadLetters, Params: []program.Param{program.BytesParam("config"), end, revision, program.BoolParam("start")}},
		opSeek:      {Targets: 2, Uses: usesWholeTopic, Params: []program.Param{end, revision}},
		opRemove:    {Targets: 2, Uses: usesWholeTopic},
		opPause:     {Targets: 2, Uses: usesConsumer, Params: []program.Param{program.BoolParam("paused")}},
		opReceive:   {Targets: 2, Uses: usesConsumer, Params: []program.Param{lease, most}},
		opAck:       {Targets: 2, Uses: usesConsumer, Params: []program.Param{receipts}},
		opRetry:     {Targets: 2, Uses: usesConsumer, Params: []program.Param{after, program.StringParam("reason"), receipts}},
		opRelease:   {Targets: 2, Uses: usesConsumer, Params: []program.Param{after, receipts}},
		opExtend:    {Targets: 2, Uses: usesConsumer, Params: []program.Param{lease, receipts}},
		opRedrive:   {Targets: 2, Uses: usesConsumer, Params: []program.Param{most}},
		opDiscard:   {Targets: 2, Uses: usesWholeTopic, Since: 7, Params: []program.Param{program.BytesParam("offsets")}},

		opReceiveUntried: {Targets: 2, Uses: usesConsumer, Since: 7, Params: []program.Param{lease, most, program.BoolParam("newest")}},
		opAckAndReceive:  {Targets: 2, Uses: usesConsumer, Since: 7, Params: []program.Param{lease, most, receipts}},

		opReconfigure: {Targets: 3, Uses: usesDeadLetters, Since: 10, Params: []program.Param{
			program.BytesParam("config"), end, revision, program.BoolParam("start"), program.BytesParam("was"),
		}},
	}
}

func usesTopicEnd(targets []string) []program.Use {
	return []program.Use{{Step: program.OperationStep, Topic: targets[0], Right: program.TopicAppend, Writes: true}}
}

func usesWholeTopic(targets []string) []program.Use {
	return []program.Use{{Step: program.OperationStep, Topic: targets[0], Right: program.TopicConsume, Writes: true}}
}

func usesConsumer(targets []string) []program.Use {
	uses := usesWholeTopic(targets)
	uses[0].Consumer = targets[1]
	return uses
}

// usesDeadLetters takes a third target: the topic for dead letters, which may be empty.
func usesDeadLetters(targets []string) []program.Use {
	if targets[2] == "" {
		return usesWholeTopic(targets)
	}
	return append(usesWholeTopic(targets), usesTopicEnd(targets[2:])...)
}

package main

import "github.com/spf13/cobra"

func policyCommand(a *app) *cobra.Command {
	c := a.parentCommand("policy", "Manage the policies that place tasks on nodes",
		policyList(a), policyGet(a), policyApply(a), policyDelete(a), policyExplain(a), policyCheck(a), policyTest(a), policyBacktest(a))
	c.Long = `A policy chooses the node that holds a task. It has requirements, weighted preferences,
and limits on how readily the task moves. policy/POLICIES.md describes the document and
the values that expressions can use.`
	return c
}

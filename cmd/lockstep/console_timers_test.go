package main

// consoleTimers uses the group of failTimers.
func (v *viewer) consoleTimers() {
	confirm := func(button, result string) {
		v.t.Helper()
		v.press(button)
		v.press("dialog button.main")
		v.sees("dialog .done", result)
		v.press("dialog button")
	}
	v.open("#/groups/timed/timers")
	v.sees("#schedules td", "it is <b>broken</b>")
	v.sees("#calls", "2 failed")
	v.sees("#expiry td", "in 24 h")
	confirm("button[data-do=pauseTimers]:not([data-name])", "paused")
	v.sees("#paused", "Timers are paused")
	confirm("button[data-do=retryCall][data-name='doomed/1']", "doomed/1 gets new attempts")
	v.sees("#calls td", "retrying")
	v.audit("timers")
	v.phone("timers-phone")

	v.open("#/groups/timed/timers/often")
	confirm("button[data-do=retryRun]", "gets new attempts")
	v.sees("#runs td", "retrying")
	v.audit("schedule")
	confirm("#paused button", "resumed")
	v.waits("no pause", `!document.querySelector("#paused")`)
}

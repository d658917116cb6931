package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

var consoleShots = flag.String("console.shots", "", "a `folder` for screenshots of the console's pages, at two widths and in both themes")

// axeCore is installed by make client-packages.
const axeCore = "../../router/console/libraries/node_modules/axe-core/axe.min.js"

// audit checks the current page: all rules of axe-core, its contrast in the other theme, and its width on a phone.
func (v *viewer) audit(name string) {
	v.t.Helper()
	v.equals(`document.body.innerText.match(/\[object \w+\]|\bundefined\b|\bNaN\b/)`, "null")
	for _, look := range []struct {
		device, theme, rules string
		width, height        int64
	}{
		{"phone", "light", "", 390, 844},
		{"phone", "dark", `{runOnly: ["color-contrast", "scrollable-region-focusable"]}`, 390, 844},
		{"desktop", "dark", "", 1280, 900},
		{"desktop", "light", "{}", 1280, 900},
	} {
		if look.rules == "" && *consoleShots == "" {
			continue
		}
		where := fmt.Sprintf("%s-%s-%s", name, look.device, look.theme)
		v.do(where, chromedp.EmulateViewport(look.width, look.height))
		if _, err := chromedp.Call(v.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: look.theme}}}); err != nil {
			v.t.Fatal(err)
		}
		v.waits(where+" fits its window", fmt.Sprint("document.documentElement.scrollWidth <= ", look.width))
		if look.rules != "" {
			v.axe(where, look.rules)
		}
		if *consoleShots != "" {
			v.shoot(where)
		}
	}
}

// axe looks twice before it complains, because the page may be redrawn while it is checked.
func (v *viewer) axe(where, rules string) {
	v.t.Helper()
	source, err := os.ReadFile(axeCore)
	if err != nil {
		v.t.Run("accessibility of "+where, func(t *testing.T) { t.Skip("axe-core isn't installed (make client-packages)") })
		return
	}
	if v.evaluate("look for axe-core", "return typeof axe") == "undefined" {
		if _, err := chromedp.Run(v.ctx, chromedp.Evaluate[bool](string(source)+"; true")); err != nil {
			v.t.Fatal(err)
		}
	}
	check := `const { violations } = await axe.run(document, { ...` + rules + `, resultTypes: ["violations"], preload: false });
		return violations.flatMap(v => v.nodes.map(n => v.id + ": " + n.html.slice(0, 200) + "\n" + n.failureSummary)).join("\n") || "none"`
	if v.evaluate(where, check) == "none" {
		return
	}
	if found := v.evaluate(where, check); found != "none" {
		v.t.Errorf("%s: %s", where, found)
	}
}

func (v *viewer) shoot(name string) {
	v.t.Helper()
	picture, err := chromedp.Run(v.ctx, chromedp.CaptureScreenshot())
	if err == nil {
		err = os.WriteFile(filepath.Join(*consoleShots, name+".png"), picture, 0o600)
	}
	if err != nil {
		v.t.Fatal(err)
	}
}

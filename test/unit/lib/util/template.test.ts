import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { executeTemplate } from "../../../../src/lib/template/run.ts";
import { parseTemplate } from "../../../../src/lib/template/syntax.ts";
import type { TemplateValue } from "../../../../src/lib/template/values.ts";

const DATA: TemplateValue = {
  Service: {
    Name: "web",
    Labels: new Map([
      ["b", "2"],
      ["a", "1"],
    ]),
  },
  Ports: [80, 443],
  None: [],
  On: true,
};
const render = (text: string): string => executeTemplate(parseTemplate("t", text), DATA);

describe("templates (Go text/template)", () => {
  const cases: readonly (readonly [template: string, text: string])[] = [
    ["plain {{.Service.Name}}!", "plain web!"],
    ['{{index .Service.Labels "a"}}{{index .Ports 1}}', "1443"],
    ["{{range .Ports}}<{{.}}>{{end}}{{range .None}}x{{else}}none{{end}}", "<80><443>none"],
    ["{{range $k, $v := .Service.Labels}}{{$k}}={{$v}};{{end}}", "a=1;b=2;"],
    ["{{if eq .Service.Name `web`}}yes{{else if .On}}on{{else}}no{{end}}", "yes"],
    ["{{if not .On}}a{{else if .On}}on{{else}}no{{end}}", "on"],
    ["{{with .Service}}{{.Name}} {{$.On}}{{end}}", "web true"],
    ["a {{- /* comment */ -}} b", "ab"],
    ["a {{- 3 -}} b", "a3b"],
    [
      '{{printf "%s has %d, %q %5s|%-4s|%%" .Service.Name (len .Ports) "x" "ab" "c"}}',
      'web has 2, "x"    ab|c   |%',
    ],
    ["{{$x := 1}}{{if .On}}{{$x = 2}}{{end}}{{$x}}", "2"],
    ["{{.Service.Labels}} {{.Ports}}", "map[a:1 b:2] [80 443]"],
    [
      "{{(index .Ports 0)}} {{(.Service).Name}} {{.Service.Name | len | printf `%03d`}}",
      "80 web 003",
    ],
    ["{{println 1 2}}", "1 2\n"],
    ["{{and .On .None}} {{or .None .Ports}}", "[] [80 443]"],
  ];
  for (const [template, text] of cases)
    it(`renders ${template}`, () => assert.equal(render(template), text));

  const errorCases: readonly (readonly [template: string, message: string])[] = [
    [
      "{{.Service.Labels.c}}",
      'template: t:1:10: executing "t" at <.Service.Labels.c>: map has no entry for key "c"',
    ],
    [
      "\n{{.Nope}}",
      `template: t:2:2: executing "t" at <.Nope>: can't evaluate field Nope in type struct`,
    ],
    ["{{.On", "template: t:1: unclosed action"],
    ["{{if .On}}", "template: t:1: unexpected EOF"],
    ["{{end}}", "template: t:1: unexpected {{end}}"],
    ["{{}}", "template: t:1: missing value for command"],
    [
      "{{index .Ports 2}}",
      'template: t:1:2: executing "t" at <index>: error calling index: index out of range: 2',
    ],
    ["{{(1}}", "template: t:1: unclosed left paren"],
  ];
  for (const [template, message] of errorCases)
    it(`reports Go's error for ${JSON.stringify(template)}`, () =>
      assert.throws(() => render(template), { message }));
});

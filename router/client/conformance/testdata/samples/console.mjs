// This program reads each sample as the console reads what a person types, and prints the call that stores it.
import { strictEqual } from "node:assert";
import { calendar, fractional, numeric, readTyped, textual } from "./cells.js";
import { write } from "./exact.js";

let id = 0;
for (const type of JSON.parse(process.argv[2])) {
  for (const [trait, has] of Object.entries({ Number: numeric, Fractional: fractional, Calendar: calendar, Text: textual })) {
    strictEqual(has({ type: type.Name }), type[trait], `cells.js is wrong about the trait ${trait} of ${type.Name}`);
  }
  for (const sample of type.Samples) {
    const typed = type.Name === "json" ? sample : String(JSON.parse(sample));
    console.log(write({ procedure: "put", params: { id: id++, [`a_${type.Name}`]: readTyped({ type: type.Name }, typed) } }));
  }
}

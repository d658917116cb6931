import { defineConfig, type Options } from "orval";

const generate = (name: string): Options => ({
  input: `./${name}.yaml`,
  output: {
    target: `generated/${name}.ts`,
    client: "fetch",
    baseUrl: { runtime: "process.env.LOCKSTEP_SERVER" },
    urlEncodeParameters: true,
  },
});

export default defineConfig({ api: generate("api"), group: generate("group") });

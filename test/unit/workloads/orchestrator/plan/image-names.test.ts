import assert from "node:assert/strict";
import { it } from "node:test";
import { createSwarm, listActive, template } from "../support/workloads.ts";

for (const Image of ["process", "registry.test:5000/app"])
  it(`adding or removing the tag latest of ${Image} replaces no task`, async () => {
    await using swarm = createSwarm(1);
    swarm.addService("web", { TaskTemplate: template({ ContainerSpec: { Image } }) });
    const deploy = async (image: string): Promise<string> => {
      swarm.setImage("web", image);
      await swarm.run(10_000);
      return listActive(swarm, "web").reduce((ids, { id }) => ids + id, "");
    };
    const first = await deploy(Image);
    assert.equal(await deploy(`${Image}:latest`), first);
    assert.equal(await deploy(Image), first);
    assert.notEqual(await deploy("other:latest"), first);
  });

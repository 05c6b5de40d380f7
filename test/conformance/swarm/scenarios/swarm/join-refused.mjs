export default {
  title: "joining with a rotated or invalid token",
  hosts: 3,
  swarm: false,
  steps: [
    "docker swarm init --advertise-addr ${ip:h1}",
    { do: "docker swarm join-token -q worker", save: "old" },
    "docker swarm join-token --rotate -q worker",
    {
      do: "h2: docker swarm join --token ${old} ${ip:h1}:2377",
      note: "the token has been rotated",
      timeout: 60,
    },
    `h2: docker info --format '{{.Swarm.LocalNodeState}}'`,
    "h2: docker swarm init --advertise-addr ${ip:h2}",
    { do: "h2: docker swarm join-token -q manager", save: "other" },
    {
      do: "h3: docker swarm join --token ${other} ${ip:h1}:2377",
      note: "the token of another swarm",
      timeout: 60,
    },
    `h3: docker info --format '{{.Swarm.LocalNodeState}}'`,
    "h3: docker swarm join --token ${token:worker} ${ip:h1}:2377",
    { do: "docker node ls", until: /h3 +Ready/ },
  ],
};

// SPDX-License-Identifier: MIT
// A page of /metrics in the text format of Prometheus.

export interface Series {
  labels: Readonly<Record<string, string>>;
  value: number;
}

export class Metrics {
  private readonly families = new Map<string, Series[]>();

  constructor(text: string) {
    for (const [, name = "", labelText = "", value] of text.matchAll(/^(\w+)(?:\{(.{0,512})\})? ([-+.e\d]+)$/gm)) {
      const pairs = [...labelText.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map((pair) => pair.slice(1));
      const family = this.families.get(name) ?? [];
      family.push({ labels: Object.fromEntries(pairs), value: Number(value) });
      this.families.set(name, family);
    }
  }

  all(name: string): readonly Series[] {
    return this.families.get(name) ?? [];
  }

  get(name: string): number | undefined {
    return this.all(name)[0]?.value;
  }

  /** The member's id in hexadecimal; empty if these metrics are not from a member. */
  get memberId(): string {
    return this.all("etcd_server_id")[0]?.labels.server_id ?? "";
  }

  /** The cluster's id in hexadecimal, as the commands print it. */
  get clusterId(): string {
    return this.all("decree_cluster_info")[0]?.labels.cluster_id ?? "";
  }

  /**
   * A text that distinguishes clusters, even those with the same names and addresses. It is empty before a member has
   * joined.
   */
  get cluster(): string {
    const { cluster_id, identity = "0" } = this.all("decree_cluster_info")[0]?.labels ?? {};
    return identity === "0" ? "" : `${cluster_id}/${identity}`;
  }

  get slot(): number {
    return this.get("etcd_server_proposals_committed_total") ?? 0;
  }
}

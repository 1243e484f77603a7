import { useState } from "preact/hooks";
import type { CanarySelector, ConfigStatus, Release } from "../../api/types";
import { links } from "../../state/location";
import { useWritable } from "../../state/session";
import { formatNumber, plural } from "../../text/format";
import { Button } from "../../ui/controls";
import { Changes } from "../../ui/diff";
import { Badge, Bar, Notice } from "../../ui/status";
import { pairs, Tags, Text } from "../../ui/text";
import type { CanaryDecision } from "./canary_dialog";
import { baseOf } from "./draft";
import { Byline, ReleaseState } from "./release_parts";
import { WidenDialog, type Widening } from "./widen_dialog";

function Adoption({ counts, ifNone }: { counts: ConfigStatus["adoption"]; ifNone: string }) {
  const { total, applied, pending, rejected, drifted } = counts;
  if (total === 0) return <p class="muted">{ifNone}</p>;
  return (
    <div>
      <span class="tags">
        <span>
          {formatNumber(applied)} of {plural(total, "instance")} up to date
        </span>
        {rejected > 0 && <Badge tone="bad">{rejected} rejected</Badge>}
        {drifted > 0 && <Badge tone="warning">{drifted} drifted</Badge>}
        {pending > 0 && (
          <Badge tone="neutral" icon="clock">
            {pending} pending
          </Badge>
        )}
      </span>
      <Bar total={total} parts={{ good: applied, bad: rejected, warning: drifted }} />
    </div>
  );
}

/** Counts the instances that should run the live release. */
function outsideCanary({ adoption: all, canary_adoption: canary }: ConfigStatus): ConfigStatus["adoption"] {
  return {
    total: all.total - canary.total,
    applied: all.applied - canary.applied,
    pending: all.pending - canary.pending,
    rejected: all.rejected - canary.rejected,
    drifted: all.drifted - canary.drifted,
  };
}

function Heading({ prefix, release }: { prefix: string; release: Release }) {
  return (
    <div>
      <h2 class="tags">
        <a href={links.release(prefix, release.number)}>Release {release.number}</a>
        <ReleaseState release={release} />
      </h2>
      <p>
        <Text value={release.message} multiline />
      </p>
      <Byline release={release} />
    </div>
  );
}

function Audience({ selector: { percent, labels } }: { selector: CanarySelector }) {
  const tags = pairs(labels);
  return (
    <span class="muted">
      For {percent === null ? "all" : `${percent}% of`} instances
      {tags.length > 0 && (
        <>
          {" "}
          with <Tags values={tags} />
        </>
      )}
    </span>
  );
}

export function Summary({ status, onDecide }: { status: ConfigStatus; onDecide: (decision: CanaryDecision) => void }) {
  const { prefix, live, canary, drift } = status;
  const writable = useWritable();
  const [widening, setWidening] = useState<Widening>();
  const widen = () =>
    canary && setWidening({ base: baseOf(status), number: canary.release.number, selector: canary.selector });
  const decide = (verb: CanaryDecision["verb"]) =>
    canary && onDecide({ verb, number: canary.release.number, adoption: status.canary_adoption });
  return (
    <>
      {(live || canary) && (
        <div class="releases">
          {live && (
            <section class="card" aria-label="Live release">
              <Heading prefix={prefix} release={live} />
              <Adoption
                counts={outsideCanary(status)}
                ifNone={
                  status.adoption.total ? "The canary selects every instance." : "No instances report their release."
                }
              />
            </section>
          )}
          {canary && (
            <section class="card canary" aria-label="Canary">
              <div class="toolbar">
                <Heading prefix={prefix} release={canary.release} />
                {writable && (
                  <div class="actions">
                    <Button onClick={() => decide("abort")}>Abort</Button>
                    <Button onClick={widen}>Widen</Button>
                    <Button kind="primary" onClick={() => decide("promote")}>
                      Promote
                    </Button>
                  </div>
                )}
              </div>
              <Audience selector={canary.selector} />
              <Adoption counts={status.canary_adoption} ifNone="No running instance is selected." />
            </section>
          )}
        </div>
      )}
      {widening && <WidenDialog {...widening} onClose={() => setWidening(undefined)} />}
      {live && drift.length > 0 && (
        <Notice tone="warning" title={`The live keys have drifted from release ${live.number}`}>
          <p>They were written directly. Publish to record them as a release, or roll back to undo the change.</p>
          <details>
            <summary>Show {plural(drift.length, "difference")}</summary>
            <Changes changes={drift} ifNone="" />
          </details>
        </Notice>
      )}
    </>
  );
}

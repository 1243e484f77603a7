import { useEffect } from "preact/hooks";
import { get, urlOf } from "../api/client";
import { usePoll } from "../api/use_poll";
import { plural } from "../text/format";
import { Notice } from "../ui/status";
import { Tags } from "../ui/text";

const SURVEY_INTERVAL_MS = 60_000;

/** The backend has no account, so it learns the members from its users' surveys. During an outage, that is too late. */
export function useMemberSurvey(): void {
  useEffect(() => {
    // The page's own requests report failures.
    const survey = () => document.hidden || get(urlOf("/api/overview", {})).catch(() => null);
    void survey();
    const timer = setInterval(survey, SURVEY_INTERVAL_MS);
    return () => clearInterval(timer);
  }, []);
}

export function OutageNotice() {
  const { data, error } = usePoll("/api/outage", {});
  if (error || !data?.outage) return null;
  const { down, leaderless, stalled, unchecked } = data.outage;
  const diagnosis = unchecked ? "No known member has a leader" : "The cluster has no quorum";
  const otherwise = stalled.length ? "No known member can serve requests" : "No member responds";
  return (
    <section class="outage" aria-label="Outage">
      <Notice tone="bad" title={leaderless.length ? diagnosis : otherwise}>
        {down.length > 0 && (
          <p>
            Down or unreachable: <Tags values={down} />
          </p>
        )}
        {leaderless.length > 0 && (
          <p>
            Running without a leader: <Tags values={leaderless} />
          </p>
        )}
        {stalled.length > 0 && (
          <p>
            Stalled: <Tags values={stalled} />
          </p>
        )}
        {unchecked > 0 && <p>The console has no address for {plural(unchecked, "more member")}.</p>}
        <p>Reads, changes and logins resume once a majority of the members is running and connected.</p>
      </Notice>
    </section>
  );
}

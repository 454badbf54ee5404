using System.Collections.Immutable;
using Kv.Actors.Model;

namespace Kv.Actors.Raft;

/// <summary>
/// Decides which members this one exchanges Raft messages with, and whether its disk may have forgotten votes or acknowledgements.
/// No clock: it counts ticks.
/// </summary>
/// <remarks>
/// Two members begin with a handshake, one for each pair of their incarnations:
/// <code>
///  a starts (incarnation 7)              b (incarnation 3)
///  Handshake(answers 0) ─────────────►   b knows incarnation 7; its leader's progress of a is set to what a still has
///                       ◄────────────  Handshake(answers 7, known incarnations 5 6, known match 331)
///  Handshake(answers 3) ─────────────►   b may send now
///  a may send now       ◄────────────  Handshake(answers 7)
/// </code>
/// A handshake reveals three things. If the committed entries of two members come from different elections, each drops the other's messages. If the other
/// member knows a later incarnation of this one, or an acknowledged entry that is missing here, this member's disk was rolled back, and it is in doubt. And if
/// this member is in doubt, the others' terms and last entries show which promises (votes and acknowledgements) it may have lost. It resumes with
/// <see cref="RaftCore.ResumeInDoubt"/> once all others have answered, or once enough to form a majority have answered and remember all their promises. If a
/// majority has lost its promises, the data that only they had is lost: after a grace period they continue with the data of the reachable members. The initial
/// members of a new cluster count as such a majority, unless <see cref="NeedsAllInitialMembers"/> is set.
/// <para>
/// The members of such a majority may not come back at the same time. So a member that resumed in this way does not vouch for others until a leader has
/// committed an entry with it. Otherwise the next member to return would mistake it for one that remembers its promises, and would wait for the missing
/// members.
/// </para>
/// </remarks>
/// <param name="id">This member.</param>
/// <param name="record">The incarnations that its data directory knows of.</param>
/// <param name="graceTicks">Ticks for which a majority with lost data waits for the other members.</param>
internal sealed partial class RollbackDetector(ulong id, IncarnationRecord record, int graceTicks)
{
    /// <summary>
    /// Terms that a majority with lost data skips if members are missing. Those may have entries of terms that the majority has forgotten. Even one uncommitted
    /// entry of a higher term would win an election, and overwrite what the majority has committed since.
    /// </summary>
    public const ulong SkippedTerms = 1_000_000;

    private readonly SortedDictionary<ulong, Peer> _peers = [];
    private ImmutableArray<ulong> _incarnations = record.Incarnations;
    private ulong _doubtedMatch;
    private string? _lastDoubt;
    private int _ticksInDoubt;
    private (ulong Term, ulong Index) _lossyEnd = (record.LossyTerm, ulong.MaxValue);
    private (ulong Term, ulong Vote, ulong LastIndex) _marked;
    private ulong _mark = record.Current.Value;
    private ulong _handshakes;

    /// <summary>
    /// Whether an initial member waits for all other initial members, instead of continuing with a majority after the grace period. A majority that has lost
    /// its volumes cannot distinguish that from a first start; only the missing member knows the difference.
    /// </summary>
    public bool NeedsAllInitialMembers { get; init; }

    /// <summary>Whether only handshakes are exchanged, until it is known which votes and acknowledgements may have been lost.</summary>
    public bool IsInDoubt => Doubt is not null;

    /// <summary>The reason why this member's disk may have forgotten votes or acknowledgements; null when there is none.</summary>
    public string? Doubt { get; private set; } = record.Doubt;

    /// <summary>
    /// Whether another member knows an earlier run of this initial member, which has no data and so has lost it. It then exchanges only handshakes, because it
    /// must not take part under this id.
    /// </summary>
    public bool HasLostData { get; private set; }

    /// <summary>
    /// Whether this member has learned that it is an old copy only after it answered other old copies, which form a majority with it. They could not report
    /// the loss, because this member seemed to remember its promises.
    /// </summary>
    public bool WasRolledBackWithMajority { get; private set; }

    /// <summary>The members whose messages are dropped, with the reason.</summary>
    public IEnumerable<KeyValuePair<ulong, string>> LeftOut =>
        _peers.Where(static peer => peer.Value.Conflict is not null).Select(static peer => KeyValuePair.Create(peer.Key, peer.Value.Conflict!));

    /// <summary>Whether a member's messages are dropped.</summary>
    public bool IsLeftOut(ulong member) => _peers.GetValueOrDefault(member)?.Conflict is not null;

    /// <summary>
    /// Whether Raft may process a message: the handshake with the sender's incarnation is done, and there is no conflict with the sender or receiver.
    /// </summary>
    public bool Admits(RaftMessage message)
    {
        ArgumentNullException.ThrowIfNull(message);
        return !IsInDoubt && (message.ToIncarnation == 0 || message.ToIncarnation == record.Current.Value)
            && _peers.TryGetValue(message.From, out var peer) && peer.Conflict is null && !peer.IsUntold
            // This member creates InstallSnapshot itself when the file is complete.
            && (peer.Latest?.Incarnation == message.Incarnation || (message is RaftMessage.InstallSnapshot && peer.Latest is not null));
    }

    /// <summary>Whether a member knows this incarnation and so accepts its messages.</summary>
    public bool MaySendTo(ulong member) => !IsInDoubt && _peers.TryGetValue(member, out var peer) && peer.KnowsUs && peer.Conflict is null;

    /// <summary>The latest incarnation heard of a member; 0 for none.</summary>
    public ulong IncarnationOf(ulong member) => _peers.GetValueOrDefault(member)?.Incarnation ?? 0;

    /// <summary>Drops a member's messages until it is restarted, as it sent one that contradicts this member's state.</summary>
    /// <returns>False if its messages are already dropped.</returns>
    public bool LeaveOut(ulong member, string reason)
    {
        var peer = Of(member);
        if (peer.Conflict is not null)
        {
            return false;
        }

        peer.Conflict = reason;
        return true;
    }

    /// <summary>
    /// Returns the handshakes that are due. A member gets one if it does not know this incarnation yet, has not reported its own, or has yet to hear that this
    /// member has lost or regained something. A member in doubt repeats its handshakes periodically, because they may be lost.
    /// </summary>
    public IReadOnlyList<RaftMessage> Due(RaftCore core, IEnumerable<ulong> members)
    {
        ArgumentNullException.ThrowIfNull(core);
        ArgumentNullException.ThrowIfNull(members);
        List<RaftMessage>? due = null;
        var asksAgain = IsInDoubt && _ticksInDoubt % graceTicks == graceTicks / 2;
        var vouches = Vouches(core);
        foreach (var member in members.Order())
        {
            if (member == id)
            {
                continue;
            }

            var peer = Of(member);
            var wantsAnswer = asksAgain || peer.IsAnother || !peer.KnowsUs || !KnowsFences(peer) || (_fence != 0 && !HasFence(member));
            if (wantsAnswer || peer.ToldMark != _mark || peer.ToldVouches != vouches || peer.ToldRevision < NeededRevision)
            {
                (due ??= []).Add(CreateHandshake(core, member, peer, wantsAnswer));
            }
        }

        return due ?? (IReadOnlyList<RaftMessage>)[];
    }

    /// <summary>Handles another member's handshake.</summary>
    /// <param name="core">This member's state; a leader's progress is corrected by what the other still has.</param>
    /// <param name="message">The handshake.</param>
    /// <param name="answer">The answer to send, if the member asked for one.</param>
    /// <returns>A new conflict or doubt, for the log; null if there is none.</returns>
    public string? Handle(RaftCore core, RaftMessage.Handshake message, out RaftMessage? answer)
    {
        ArgumentNullException.ThrowIfNull(core);
        ArgumentNullException.ThrowIfNull(message);
        answer = null;
        var peer = Of(message.From);
        // Any other incarnation counts as the current one, even with a lower number, as an old copy has on a machine whose clock was
        // set back. If this is a late message of an incarnation that has ended, the member is asked again and corrects it.
        var isAnother = message.Incarnation != peer.Incarnation;
        if (isAnother)
        {
            // Only committed entries count, because others may have been removed legitimately.
            peer.KnownMatch = Math.Min(core.PeerRestarted(message.From, message.LastIndex, message.Terms), core.Log.Committed);
            (peer.Incarnation, peer.KnowsUs, peer.Conflict) = (message.Incarnation, false, null);
            peer.FirstHandshake = _handshakes + 1;
        }

        // It must first be told of the other processes that used its id and may have made promises. Up to release 0.4.0, handshakes have no numbers, and only
        // a member that did not restart can be recognized: it asks for no answer.
        var wasUntold = isAnother || peer.IsUntold;
        peer.IsUntold = message.Number == 0 ? isAnother && !message.WantsAnswer : wasUntold && !AnswersSince(message, peer.FirstHandshake);
        (peer.Latest, peer.IsAnother, peer.IsRemembered) = (message, false, false);
        TakeFences(core, message);
        if (!message.InDoubt)
        {
            Remember(peer);
        }

        peer.KnowsUs |= message.AnswersIncarnation == record.Current.Value && !peer.IsUntold;
        if (message.WantsAnswer || peer.IsUntold)
        {
            answer = CreateHandshake(core, message.From, peer, wantsAnswer: !peer.KnowsUs);
        }

        return Compare(core, message, peer);
    }

    private bool AnswersSince(RaftMessage.Handshake message, ulong number) =>
        message.AnswersIncarnation == record.Current.Value && message.AnswersNumber >= number;

    /// <summary>
    /// Inspects a message before it is processed or dropped. If its incarnation differs from that of the last handshake, the member is asked for its
    /// incarnation again: that handshake may have come from a copy of its data directory that was started elsewhere.
    /// </summary>
    public void Note(RaftMessage message)
    {
        ArgumentNullException.ThrowIfNull(message);
        if (!_peers.TryGetValue(message.From, out var peer) || peer.Latest is not { } latest)
        {
            return;
        }

        if (latest.Incarnation != message.Incarnation)
        {
            peer.IsAnother |= message is not RaftMessage.InstallSnapshot;
        }
        else if (!peer.IsRemembered)
        {
            Remember(peer);
        }
    }

    /// <summary>
    /// Remembers the incarnation and rollback marker of a member's last handshake, in order to report them back to it. An incarnation in doubt is skipped: it
    /// has made no promise yet and may be a copy that never will, so the member's own disk need not know it.
    /// </summary>
    private static void Remember(Peer peer)
    {
        peer.IsRemembered = true;
        peer.Incarnations = Add(Add(peer.Incarnations, peer.Latest!.Incarnation), peer.Latest.Mark);
    }

    private static ImmutableArray<ulong> Add(ImmutableArray<ulong> numbers, ulong number) =>
        number == 0 || numbers.Contains(number) ? numbers : [.. numbers.Append(number).Order().TakeLast(IncarnationRecord.MaxIncarnations)];

    private string? Compare(RaftCore core, RaftMessage.Handshake message, Peer peer)
    {
        var common = Math.Min(core.Log.Committed, message.Commit);
        if (peer.Conflict is null && !core.Log.Terms.AgreesWith(message.Terms, common))
        {
            peer.Conflict = $"its history has diverged: entry {common}, committed on both, "
                + $"comes from {Text(message.Terms, common)} there and from {Text(core.Log.Terms, common)} here; "
                + $"entries {core.Log.Terms.FirstDifference(message.Terms, common)} to {message.Commit} of that member are missing here";
            return peer.Conflict;
        }

        if (peer.Conflict is not null || message.AnswersIncarnation != record.Current.Value)
        {
            return null;
        }

        Need(message.NeededRevision);
        var forgotten = message.KnownIncarnations.Where(IsForgotten).ToList();
        if (Doubt == IncarnationRecord.FirstStart && forgotten.Count > 0 && core.Log.LastTerm <= 1)
        {
            HasLostData = true;                                // not stored in the record, so that the next start detects it again if this one gets no further
            return null;
        }

        WasRolledBackWithMajority |= forgotten.Count > 0 && HasMajorityOfFencesAfter(core, forgotten.Min());

        // Also while in doubt, so that these do not cause a new doubt afterwards.
        _incarnations = [.. _incarnations.Concat(forgotten).Order().TakeLast(IncarnationRecord.MaxIncarnations)];
        _fence = forgotten.Count > 0 ? 0 : _fence;             // the other process may know this fence already
        if (IsInDoubt)
        {
            return null;
        }

        if (forgotten.Count > 0)
        {
            Doubt = $"member {message.From:x} has heard of a run of this member that its data directory does not know: it is an old copy";
        }
        else if (!core.IsCatchingUpForVote && message.KnownMatch > Math.Max(core.Log.LastIndex, _doubtedMatch))
        {
            _doubtedMatch = message.KnownMatch;
            Doubt = $"member {message.From:x} was told that entry {message.KnownMatch} is on disk here, the log ends at {core.Log.LastIndex}";
        }

        return Doubt;
    }

    /// <summary>
    /// Adds a rollback marker to this incarnation, unless it has made no promise since the last marker. An older copy of the disk lacks the marker, which is
    /// how the others detect the copy. They are told of the marker once it is on disk (<see cref="Saved"/>).
    /// </summary>
    /// <param name="core">The core, whose promises are compared with those at the last marker.</param>
    /// <param name="now">The marker's number according to the clock. If the clock was set back, the number continues from the last marker.</param>
    public void Mark(RaftCore core, Incarnation now)
    {
        ArgumentNullException.ThrowIfNull(core);
        var promised = (core.Term, core.Vote, core.Log.Stable);
        if (promised != _marked && !IsInDoubt)
        {
            _marked = promised;
            AddMark(now);
        }
    }

    private ulong AddMark(Incarnation now)
    {
        var mark = Math.Max(now.Value, _incarnations[^1] + 1 + (now.Value % 1000));
        _incarnations = Add(_incarnations, mark);
        return mark;
    }

    /// <summary>Records that an incarnation record is on disk, and with it its last rollback marker and the fences of other members.</summary>
    public void Saved(IncarnationRecord saved)
    {
        ArgumentNullException.ThrowIfNull(saved);
        _mark = saved.Incarnations[^1];
        FencesSaved(saved);
    }

    /// <summary>Whether an incarnation is missing in this directory's record, although the record goes back that far.</summary>
    private bool IsForgotten(ulong incarnation) =>
        !_incarnations.Contains(incarnation) && (incarnation > _incarnations[0] || _incarnations.Length < IncarnationRecord.MaxIncarnations);

    /// <summary>Advances the clock by one tick.</summary>
    public void Tick() => _ticksInDoubt = IsInDoubt ? _ticksInDoubt + 1 : 0;

    /// <summary>Ends the doubt if enough is known.</summary>
    /// <param name="core">The core, which is resumed if the doubt ends.</param>
    /// <param name="isLossy">Whether a majority has lost its promises, so that writes that only they acknowledged may be gone.</param>
    /// <returns>Whether the doubt has ended.</returns>
    public bool TryEndDoubt(RaftCore core, out bool isLossy)
    {
        ArgumentNullException.ThrowIfNull(core);
        isLossy = false;
        if (!IsInDoubt || HasLostData)
        {
            return false;
        }

        var all = VotersOf(core);
        if (all.Length == 0 || core.Log.FirstCommittedConfChange(core.Log.Applied) > 0)
        {
            return false;                                      // the members are not known yet
        }

        var voters = all.Where(voter => voter != id).ToList();
        var heard = voters.Select(AnswerOf).OfType<RaftMessage.Handshake>().ToList();
        if (!AreEnough(heard, voters.Count, all.Length))
        {
            return false;
        }

        if (!IncarnationRecord.IsFirstStart(Doubt))
        {
            _fence = _fence == 0 ? AddMark(record.Current) : _fence;
            if (!AreEnough([.. heard.Where(answer => HasFence(answer.From))], voters.Count, all.Length))
            {
                return false;
            }
        }

        var isVoterMissing = heard.Count < voters.Count;
        var hasMajorityForgotten = voters.Count > 0 && HasMajorityForgotten(heard, all.Length);
        var term = heard.Select(static peer => peer.Term).Append(core.Term).Max();
        var (lastTerm, lastIndex) = heard.Select(static peer => (peer.LastTerm, peer.LastIndex)).Append((core.Log.LastTerm, core.Log.LastIndex)).Max();
        isLossy = hasMajorityForgotten && all.Contains(id) && lastTerm > 1;    // term 1 has only the entries that create the cluster
        if (isLossy && isVoterMissing)
        {
            term += SkippedTerms;
        }

        (_lastDoubt, Doubt, _fence) = (Doubt, null, 0);
        core.ResumeInDoubt(term, lastTerm, lastIndex);
        _lossyEnd = hasMajorityForgotten ? (core.Term, lastIndex) : default;
        return true;
    }

    /// <param name="answers">The answers of other voters.</param>
    /// <param name="others">The number of voters besides this member.</param>
    /// <param name="voters">The number of all voters.</param>
    private bool AreEnough(List<RaftMessage.Handshake> answers, int others, int voters)
    {
        // At a first start, this member has lost nothing. Only the missing members may have data, so a shorter wait is enough.
        var isGraceOver = IncarnationRecord.IsFirstStart(Doubt) ? !NeedsAllInitialMembers && _ticksInDoubt >= graceTicks / 2 : _ticksInDoubt >= graceTicks;
        var vouching = answers.Count(static answer => !answer.InDoubt);
        return answers.Count == others || vouching > voters / 2 || (isGraceOver && HasMajorityForgotten(answers, voters));
    }

    private static bool HasMajorityForgotten(List<RaftMessage.Handshake> answers, int voters) =>
        answers.Count(static answer => answer.InDoubt) + 1 > voters / 2;

    /// <summary>
    /// Returns the voters that a member in doubt waits for, those whose messages are dropped included; none until its own log shows
    /// the voters.
    /// </summary>
    public IReadOnlyList<ulong> Missing(RaftCore core)
    {
        ArgumentNullException.ThrowIfNull(core);
        return [.. VotersOf(core).Where(voter => voter != id && (_fence == 0 ? AnswerOf(voter) is null : !HasFence(voter)))];
    }

    /// <summary>Returns a member's handshake to this incarnation; null if there is none, or its messages are dropped.</summary>
    private RaftMessage.Handshake? AnswerOf(ulong member) =>
        _peers.GetValueOrDefault(member) is { KnowsUs: true, Conflict: null, Latest: var latest } ? latest : null;

    /// <summary>
    /// Determines the current voters as far as this member can know them. An old copy of the data may predate members that it later acknowledged entries with;
    /// the member with the highest commit index knows them. If the copy predates every entry, the members that this member was told of when it joined are used.
    /// </summary>
    private ImmutableArray<ulong> VotersOf(RaftCore core)
    {
        var ahead = _peers.Values.Select(static peer => peer.Latest).OfType<RaftMessage.Handshake>()
            .Where(other => other.Commit > core.Log.Committed && !other.Voters.IsEmpty).MaxBy(static other => other.Commit);
        if (ahead is not null)
        {
            return ahead.Voters;
        }

        return core.ConfState.AllVoters.IsEmpty && _peers.Count > 0 ? [id, .. _peers.Keys] : core.ConfState.AllVoters;
    }

    /// <summary>Whether a majority has a history that contradicts this member's: then it is this member that does not belong to the cluster.</summary>
    public bool IsLeftOutByMajority(RaftCore core)
    {
        ArgumentNullException.ThrowIfNull(core);
        var voters = core.ConfState.AllVoters;
        return voters.Count(voter => _peers.GetValueOrDefault(voter) is { Conflict: not null }) > voters.Length / 2;
    }

    /// <summary>
    /// Returns the incarnation record for the next start. It keeps a doubt until the resulting term and vote are on disk, and keeps the log's former length
    /// until the log has reached it again.
    /// </summary>
    public IncarnationRecord Record(RaftCore core)
    {
        ArgumentNullException.ThrowIfNull(core);
        return record with
        {
            Incarnations = _incarnations,
            Doubt = Doubt ?? (core.IsResumptionDurable ? null : _lastDoubt),
            LeastLogForVote = core.LeastLogForVote,
            LossyTerm = IsLossy(core) ? _lossyEnd.Term : 0,
            NeededRevision = NeededRevision,
            Fences = _fences,
            Peers = record.Peers.SetItems(
                _peers.Where(static peer => !peer.Value.Incarnations.IsEmpty).Select(static peer => KeyValuePair.Create(peer.Key, peer.Value.Incarnations))),
        };
    }

    /// <summary>Whether no leader has committed an entry here since this member resumed together with a majority that had lost its promises.</summary>
    private bool IsLossy(RaftCore core) =>
        _lossyEnd.Term > 0 && core.Log.Terms.At(core.Log.Committed) is { } last && (last.Term, core.Log.Committed).CompareTo(_lossyEnd) <= 0;

    /// <summary>Whether this member remembers all its promises, so that it can end another's doubt.</summary>
    private bool Vouches(RaftCore core) => !IsInDoubt && !core.IsCatchingUpForVote && !IsLossy(core);

    private RaftMessage.Handshake CreateHandshake(RaftCore core, ulong member, Peer peer, bool wantsAnswer)
    {
        (peer.ToldMark, peer.ToldVouches, peer.ToldRevision) = (_mark, Vouches(core), NeededRevision);
        return new(
            peer.Incarnation, core.Log.Stable, core.Log.StableTerm, core.Log.Committed, !peer.ToldVouches, peer.Incarnations, peer.KnownMatch, core.Log.Terms)
        {
            From = id,
            To = member,
            Term = core.Term,
            Incarnation = record.Current.Value,
            Mark = _mark,
            Fence = _fence,
            SavedFences = [.. _savedFences.SelectMany(static fence => (ulong[])[fence.Key, fence.Value])],
            Number = ++_handshakes,
            AnswersNumber = peer.Latest?.Number ?? 0,
            WantsAnswer = wantsAnswer,
            NeededRevision = NeededRevision,
            CanKeepHistory = CanKeepHistory,
            Voters = core.ConfState.AllVoters,
        };
    }

    private static string Text(TermHistory terms, ulong index) =>
        terms.At(index) is { Term: > 0 } start ? $"election {start.Election:x} of term {start.Term}" : "the cluster's foundation";

    private Peer Of(ulong member)
    {
        if (!_peers.TryGetValue(member, out var peer))
        {
            var known = Add(record.Peers.GetValueOrDefault(member, []), record.Fences.GetValueOrDefault(member));
            _peers.Add(member, peer = new Peer { Incarnations = known });
        }

        return peer;
    }

    private sealed class Peer
    {
        /// <summary>The latest known incarnations, ascending. Earlier incarnations of this member may have recorded some of them.</summary>
        public ImmutableArray<ulong> Incarnations { get; set; } = [];

        /// <summary>The incarnation of the latest handshake; 0 for none.</summary>
        public ulong Incarnation { get; set; }

        public ulong KnownMatch { get; set; }

        public bool KnowsUs { get; set; }

        /// <summary>The last rollback marker of this member that was sent to the other.</summary>
        public ulong ToldMark { get; set; }

        /// <summary>Whether the other was last told that this member remembers all its promises.</summary>
        public bool ToldVouches { get; set; }

        /// <summary>The last <see cref="NeededRevision"/> that was sent to the other.</summary>
        public ulong ToldRevision { get; set; }

        public string? Conflict { get; set; }

        public RaftMessage.Handshake? Latest { get; set; }

        /// <summary>Whether messages come from another incarnation than the last handshake.</summary>
        public bool IsAnother { get; set; }

        /// <summary>The number of this member's first handshake to its incarnation, since another one was heard.</summary>
        public ulong FirstHandshake { get; set; }

        /// <summary>The number of this member's first handshake since it has saved the fence of a third member.</summary>
        public ulong FirstWithFences { get; set; }

        /// <summary>Whether it has yet to be told of the other incarnations that are known here.</summary>
        public bool IsUntold { get; set; }

        /// <summary>Whether <see cref="Incarnations"/> contains the incarnation and rollback marker of the last handshake.</summary>
        public bool IsRemembered { get; set; }
    }
}

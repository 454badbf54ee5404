namespace Kv.Client.Connections;

/// <summary>The answer to a probe.</summary>
/// <param name="Trouble">Why the member cannot serve calls, such as a missing leader; null if it can.</param>
/// <param name="Term">The member's Raft term; 0 if the answer has none.</param>
internal readonly record struct ProbeResult(string? Trouble, ulong Term = 0);

/// <summary>The members that a <see cref="MemberMonitor"/> probes, by the index of their endpoint.</summary>
internal interface IProbedMembers
{
    /// <summary>Asks a member whether it has a leader. It waits until it is cancelled, and reports failures in the result.</summary>
    Task<ProbeResult> ProbeAsync(int endpoint, CancellationToken cancellationToken);

    /// <summary>Makes later requests use new connections to a member that was silent.</summary>
    void Reconnect(int endpoint);
}

/// <summary>
/// Probes a member while a late call or a stream waits for it, and moves the client to another member when it is silent or has no leader.
/// </summary>
/// <remarks>
/// Probes are ordinary calls, because etcd disconnects a client that sends HTTP/2 pings more often than every 5 s. A member is left only for a member that
/// has just answered a probe, so an election or a broken network on the client's side moves nothing.
/// <code>
///   0.0 s   a call is sent to A, which is paused
///   0.5 s   the call is late: A is probed
///   1.5 s   no answer: B and C are probed, and B answers first
///           new calls go to B, and the requests that wait for A are released
/// </code>
/// Waits are counted in ticks. A pause of the client's own process takes one tick, however long it is, so it does not make a member seem silent.
/// </remarks>
internal sealed class MemberMonitor(
    int count, IProbedMembers members, EndpointChoice choice, Reachability reachability, TimeProvider clock, CancellationToken closed)
{
    /// <summary>The interval of probes while a call is late.</summary>
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);

    /// <summary>The time that a member has to answer a probe.</summary>
    private const int AnswerTicks = 4;

    /// <summary>The interval of probes while only streams wait.</summary>
    private const int StreamTicks = 8;

    private const string Silent = "no answer to a probe";

    private readonly Lock _lock = new();
    private readonly Member[] _members = [.. Enumerable.Range(0, count).Select(static _ => new Member())];

    /// <summary>The term of a member's latest answer; 0 if there was none.</summary>
    public ulong TermOf(int endpoint) => Volatile.Read(ref _members[endpoint].Term);

    /// <summary>Records the term of an answer.</summary>
    public void SawTerm(int endpoint, ulong term)
    {
        if (term != 0 && term != TermOf(endpoint))
        {
            Volatile.Write(ref _members[endpoint].Term, term);
        }
    }

    /// <summary>Monitors a member until the result is disposed, for a call that is late.</summary>
    /// <param name="endpoint">The member.</param>
    /// <param name="term">Its term when the call was sent. A request that it forwarded to the leader of that term may never be answered.</param>
    public Waiter AwaitCall(int endpoint, ulong term) => Add(new Waiter(this, endpoint, isCall: true) { Term = term });

    /// <summary>Monitors a member until the result is disposed, for a stream that may be quiet for a long time.</summary>
    public Waiter AwaitStream(int endpoint) => Add(new Waiter(this, endpoint, isCall: false));

    /// <summary>Probes a member once, and leaves it if necessary.</summary>
    public void Suspect(int endpoint)
    {
        lock (_lock)
        {
            _members[endpoint].IsSuspected = true;
        }

        Start(endpoint);
    }

    private Waiter Add(Waiter waiter)
    {
        lock (_lock)
        {
            var member = _members[waiter.Endpoint];
            member.Waiters.Add(waiter);
            member.Calls += waiter.IsCall ? 1 : 0;
        }

        Start(waiter.Endpoint);
        return waiter;
    }

    private void Remove(Waiter waiter)
    {
        lock (_lock)
        {
            var member = _members[waiter.Endpoint];
            member.Calls -= member.Waiters.Remove(waiter) && waiter.IsCall ? 1 : 0;
        }
    }

    private void Start(int endpoint)
    {
        if (!Interlocked.Exchange(ref _members[endpoint].IsMonitored, true))
        {
            _ = MonitorAsync(endpoint);
        }
    }

    private async Task MonitorAsync(int endpoint)
    {
        var (member, isWell) = (_members[endpoint], true);
        for (var ticks = 0; ; ticks++)
        {
            bool isDue;
            lock (_lock)
            {
                if (member is { Waiters.Count: 0, IsSuspected: false } || closed.IsCancellationRequested)
                {
                    member.IsMonitored = false;
                    return;
                }

                isDue = member.IsSuspected || member.Calls > 0 || ticks >= (isWell ? StreamTicks : AnswerTicks);
                member.IsSuspected = false;
            }

            if (isDue)
            {
                isWell = await CheckAsync(endpoint, wasWell: isWell).ConfigureAwait(false);
                ticks = 0;
            }

            await Task.Delay(Tick, clock).ConfigureAwait(false);
        }
    }

    /// <summary>Probes a member and, unless it is well, the others. Returns whether it is well.</summary>
    private async Task<bool> CheckAsync(int endpoint, bool wasWell)
    {
        using var end = new CancellationTokenSource();
        try
        {
            var began = clock.GetTimestamp();
            var probes = await ProbeAsync(endpoint, headStart: wasWell ? AnswerTicks : 1, end.Token).ConfigureAwait(false);
            var own = probes[endpoint];
            if (IsWell(own))
            {
                Stay(endpoint, (await own.ConfigureAwait(false)).Term, began);
                return true;
            }

            if (!closed.IsCancellationRequested)
            {
                Leave(endpoint, probes, began);
            }

            return false;
        }
        finally
        {
            await end.CancelAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Probes a member, and then the others, until one is well, all have answered, or the time is over.</summary>
    /// <param name="headStart">The ticks for which the member may be silent before the others are probed.</param>
    /// <returns>The last probe of each member; only that of the given member if it was well at once.</returns>
    private async Task<Task<ProbeResult>[]> ProbeAsync(int endpoint, int headStart, CancellationToken cancellationToken)
    {
        var probes = new Task<ProbeResult>[count];
        var own = members.ProbeAsync(endpoint, cancellationToken);
        probes[endpoint] = own;
        await WaitAsync(own, headStart).ConfigureAwait(false);
        if (IsWell(own))
        {
            return probes;
        }

        for (var i = 0; i < count; i++)
        {
            probes[i] ??= members.ProbeAsync(i, cancellationToken);
        }

        var ticks = own.IsCompleted ? AnswerTicks : (2 * AnswerTicks) - headStart;
        return await RepeatProbesAsync(probes, ticks, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Waits for probes. While a member is silent, those without a leader are probed again at each tick, because their election may end.</summary>
    /// <returns>The last answered probe of each member, or its open probe if it has answered none.</returns>
    private async Task<Task<ProbeResult>[]> RepeatProbesAsync(Task<ProbeResult>[] probes, int ticks, CancellationToken cancellationToken)
    {
        var answered = probes;
        for (var waited = 1; ; waited++)
        {
            await WaitAsync(AnyWellAsync(probes), ticks: 1).ConfigureAwait(false);
            answered = [.. probes.Zip(answered, static (last, earlier) => last.IsCompleted ? last : earlier)];
            if (waited == ticks || Array.Exists(answered, IsWell) || Array.TrueForAll(answered, static probe => probe.IsCompleted))
            {
                return answered;
            }

            probes = [.. probes.Select((probe, i) => probe.IsCompleted ? members.ProbeAsync(i, cancellationToken) : probe)];
        }
    }

    /// <summary>Releases the requests that a member which is well will probably never answer.</summary>
    private void Stay(int endpoint, ulong term, long began)
    {
        SawTerm(endpoint, term);
        reachability.Answered(endpoint, began);
        Release(endpoint, waiter =>
        {
            waiter.Term = waiter.Term == 0 ? term : waiter.Term;
            return waiter.HasSilentConnection ? Silent : waiter.IsCall && term != 0 && term != waiter.Term ? "the leader changed" : null;
        });
    }

    /// <summary>Moves to a member that is well. If there is none, the requests continue to wait.</summary>
    private void Leave(int endpoint, Task<ProbeResult>[] probes, long began)
    {
        var (isSilent, reason) = (!probes[endpoint].IsCompleted, TroubleOf(probes[endpoint]));
        if (isSilent)
        {
            // TCP retransmits at growing intervals, so the old connection would stay silent for a while after the network is back.
            members.Reconnect(endpoint);
            lock (_lock)
            {
                foreach (var waiter in _members[endpoint].Waiters)
                {
                    waiter.HasSilentConnection = true;
                }
            }
        }

        var next = Array.FindIndex(probes, IsWell);
        if (next < 0)
        {
            // A missing leader counts as an outage only when a call fails because of it.
            foreach (var i in Enumerable.Range(0, count).Where(i => i != endpoint || isSilent))
            {
                reachability.Failed(i, began, TroubleOf(probes[i]));
            }

            return;
        }

        SawTerm(next, probes[next].Result.Term);
        if (choice.Leave(endpoint, next))
        {
            Telemetry.Failovers.Add(1);
            reachability.Failed(endpoint, began, reason);
        }

        reachability.Answered(next, began);
        Release(endpoint, _ => reason);
    }

    private void Release(int endpoint, Func<Waiter, string?> reasonOf)
    {
        lock (_lock)
        {
            foreach (var waiter in _members[endpoint].Waiters)
            {
                if (reasonOf(waiter) is { } reason)
                {
                    waiter.Release(reason);
                }
            }
        }
    }

    private async Task WaitAsync(Task answer, int ticks)
    {
        for (var waited = 0; waited < ticks && !answer.IsCompleted; waited++)
        {
            await answer.WaitAsync(Tick, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Completes when a member is well, or all have answered.</summary>
    private static async Task AnyWellAsync(Task<ProbeResult>[] probes)
    {
        while (Array.FindAll(probes, static probe => !probe.IsCompleted) is { Length: > 0 } open && !Array.Exists(probes, IsWell))
        {
            await Task.WhenAny(open).ConfigureAwait(false);
        }
    }

    private static bool IsWell(Task<ProbeResult> probe) => probe is { IsCompletedSuccessfully: true, Result.Trouble: null };

    private static string TroubleOf(Task<ProbeResult> probe) => (probe.IsCompletedSuccessfully ? probe.Result.Trouble : null) ?? Silent;

    /// <summary>A call or a stream that waits for a member.</summary>
    internal sealed class Waiter(MemberMonitor monitor, int endpoint, bool isCall) : IDisposable
    {
        private readonly TaskCompletionSource<string> _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Completes with the reason when the request should be sent again, to the current endpoint.</summary>
        public Task<string> Released => _released.Task;

        internal int Endpoint => endpoint;

        internal bool IsCall => isCall;

        internal ulong Term { get; set; }

        internal bool HasSilentConnection { get; set; }

        /// <inheritdoc/>
        public void Dispose() => monitor.Remove(this);

        internal void Release(string reason) => _released.TrySetResult(reason);
    }

    private sealed class Member
    {
        public readonly HashSet<Waiter> Waiters = [];
        public ulong Term;
        public int Calls;
        public bool IsSuspected;
        public bool IsMonitored;
    }
}

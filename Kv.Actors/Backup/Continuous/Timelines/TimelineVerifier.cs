using Kv.Actors.Model;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The result of one run of <see cref="TimelineVerifier"/>.</summary>
/// <param name="Damage">Names an object that it has found to be unusable; null for none.</param>
/// <param name="IsFinished">Whether it has read all objects that were due.</param>
internal readonly record struct VerifierResult(string? Damage, bool IsFinished);

/// <summary>Downloads the objects that the newest point needs, and stores the result as a <see cref="BackupCheck"/>. One call at a time.</summary>
/// <remarks>
/// The member that uploads the log verifies, so each object is downloaded once and not by every member. If the checks stop, the others take over, and the
/// writer of the newest check continues. A check says what has been read, so neither a takeover nor a restart downloads everything again.
/// </remarks>
internal sealed class TimelineVerifier(BackupSource source, TimelineSurvey survey)
{
    /// <summary>The surveys without a new check after which a member takes over.</summary>
    private const int TakeoverSurveys = 2;

    /// <summary>A run ends after this time, so that a large store does not hold up bases and retention.</summary>
    private static readonly TimeSpan _longestRun = TimeSpan.FromSeconds(30);

    private readonly ReadSchedule _reads = new(source.Settings.VerifyInterval);
    private (CheckObject? Check, MonotonicTime Since)? _unchanged;
    private MonotonicTime? _nextRead;

    /// <summary>Learns of the newest check in the timeline. It must come before the survey, which then lists all objects that the check refers to.</summary>
    /// <exception cref="IOException">The store has failed.</exception>
    public async Task<KnownCheck?> FindNewestAsync(Timeline timeline, CancellationToken cancel)
    {
        var known = source.Checks.Of(timeline.Name);
        var newer = await timeline.ListChecksAsync(known?.Stored.Name ?? "", cancel).ConfigureAwait(false);
        if (newer is [.., var newest])
        {
            var content = await timeline.TryReadAsync(newest, cancel).ConfigureAwait(false);
            source.Checks.Add(new KnownCheck(timeline.Name, newest, content));
        }

        return source.Checks.Of(timeline.Name);
    }

    /// <summary>Withdraws the point of a check unless a later survey confirms it.</summary>
    public void Compare(KnownCheck? check, NewestPoint point)
    {
        if (point.Damage is not null)
        {
            _reads.Clear();
        }

        if (check?.Verified is { } verified && !point.Confirms(verified))
        {
            source.Checks.Withdraw(check);
        }
    }

    /// <summary>Reads the objects that are due and writes a check, if it is this member's turn.</summary>
    /// <param name="notDeleted">See <see cref="BackupCheck.NotDeleted"/>.</param>
    /// <exception cref="IOException">The store has failed.</exception>
    public async Task<VerifierResult> RunAsync(Timeline timeline, NewestPoint point, string? notDeleted, CancellationToken cancel)
    {
        var last = source.Checks.Of(timeline.Name);
        var isMyTurn = IsMyTurn(point.Tip, last?.Stored);
        if (!isMyTurn || point.Tip.Base is null || point.MissingKey is not null)
        {
            return new VerifierResult(Damage: null, IsFinished: true);
        }

        _reads.Begin(point, point.Damage is null ? last?.Verified : null);
        var result = point.Damage is null ? await ReadDueAsync(timeline, point, cancel).ConfigureAwait(false) : new VerifierResult(point.Damage, true);
        var verified = result.Damage is null ? await AdvanceAsync(point, last?.Verified, cancel).ConfigureAwait(false) : null;
        await WriteAsync(timeline, new BackupCheck(verified, result.Damage, notDeleted), cancel).ConfigureAwait(false);
        return result;
    }

    private bool IsMyTurn(TimelineTip tip, CheckObject? newest)
    {
        var now = source.Now;
        if (_unchanged is not { } known || known.Check != newest)
        {
            _unchanged = (newest, now);
        }

        var hasStopped = now.Since(_unchanged.Value.Since) >= source.Settings.SurveyInterval * TakeoverSurveys;
        var uploadsLog = tip.Uploader == source.Self;
        var lastWriter = newest?.Member ?? tip.Base?.Segments.Member;
        return uploadsLog || lastWriter == source.Self || hasStopped;
    }

    /// <summary>It continues after an unusable object, so that one new base can replace all of them.</summary>
    private async Task<VerifierResult> ReadDueAsync(Timeline timeline, NewestPoint point, CancellationToken cancel)
    {
        var end = source.Now.Plus(_longestRun);
        string? damage = null;
        foreach (var needed in _reads.Due(point, source.Time))
        {
            var mayRead = await WaitForRateLimitAsync(end, cancel).ConfigureAwait(false);
            if (!mayRead)
            {
                return new VerifierResult(damage, IsFinished: false);
            }

            _nextRead = source.Now.Plus(TimeSpan.FromSeconds((double)needed.Bytes / source.Settings.VerifyBytesPerSecond));
            try
            {
                await timeline.VerifyAsync(needed.Name, cancel).ConfigureAwait(false);
                _reads.Read(needed.Name, source.Time);
                source.Shared.Metrics.ContinuousBackup.VerifiedBytes.Add(needed.Bytes);
            }
            catch (UnusableObjectException unusable)
            {
                survey.Note(unusable);
                damage ??= unusable.Message;
                Compare(source.Checks.Of(timeline.Name), point with { Damage = damage });      // at once, because the check may never be stored
            }
        }

        return new VerifierResult(damage, IsFinished: true);
    }

    /// <returns>False if the run ends first.</returns>
    private async Task<bool> WaitForRateLimitAsync(MonotonicTime end, CancellationToken cancel)
    {
        var now = source.Now;
        var next = _nextRead > now ? _nextRead.Value : now;
        var isInTime = next < end;
        var wait = (isInTime ? next : end).Since(now);
        if (wait >= TimeSpan.FromMilliseconds(1))
        {
            await source.DelayAsync(wait, cancel).ConfigureAwait(false);
        }

        return isInTime;
    }

    /// <returns>The earlier point while the objects of a new base are still being read.</returns>
    private async Task<VerifiedPoint?> AdvanceAsync(NewestPoint point, VerifiedPoint? earlier, CancellationToken cancel)
    {
        var time = source.Time;
        if (_reads.Reached(point, time) is not var (position, readAt))
        {
            return earlier;
        }

        // The last write of an idle cluster may be much older than the last moment at which it was known to be the last one.
        var hasAllWrites = await HasAllWritesAsync(position, cancel).ConfigureAwait(false);
        var atLeast = Math.Max(position.Time, earlier?.CompleteAt ?? 0);
        var completeAt = hasAllWrites ? time : Math.Min(atLeast, time);
        return new VerifiedPoint(position, point.Tip.Base!.Name, completeAt, readAt);
    }

    /// <summary>A majority has to confirm it, because a member that is cut off sees no writes either.</summary>
    private async Task<bool> HasAllWritesAsync(BackupPosition position, CancellationToken cancel)
    {
        if (position.Index < source.Root.AppliedIndex)
        {
            return false;
        }

        var current = await source.ReadLinearizableAsync(cancel).ConfigureAwait(false);
        return position.Index >= current?.AppliedIndex;
    }

    private async Task WriteAsync(Timeline timeline, BackupCheck check, CancellationToken cancel)
    {
        var sequence = (source.Checks.Of(timeline.Name)?.Stored.Sequence ?? 0) + 1;
        var stored = new CheckObject(sequence, source.Time, source.Self);
        var payload = check.ToBytes();
        using var buffer = new ObjectBuffer(payload.Length);
        payload.CopyTo(buffer.Payload);
        await timeline.WriteAsync(stored.Name, buffer, cancel).ConfigureAwait(false);
        source.Checks.Add(new KnownCheck(timeline.Name, stored, check));
    }
}

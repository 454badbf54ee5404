using Kv.Actors.State;
using Kv.Persistence.Io;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Rebuilds a state of a timeline: downloads the newest base before it, and replays the log from there.</summary>
/// <remarks>If that base is unusable, an older one and a longer log give the same state. For a revision, the last resort is a later base with it.</remarks>
/// <param name="disk">The disk with the scratch directory.</param>
/// <param name="directory">The scratch directory. It needs room for the segments of a base.</param>
internal sealed class TimelineRestore(IDisk disk, string directory, RestoreTarget target)
{
    private readonly Timeline _timeline = target.Timeline;
    private readonly List<UnusableObjectException> _unusable = [];

    /// <summary>Called with the number of bytes that remain to be downloaded, whenever the download of a base begins.</summary>
    public Action<long>? Expects { get; init; }

    /// <summary>The memory for keys of the member that is restored.</summary>
    public KeyCapacity Keys { get; init; } = KeyCapacity.Unlimited;

    /// <summary>Rebuilds the state. The caller disposes it.</summary>
    /// <exception cref="InvalidDataException">An object is unusable; the message names it, and the last point that can be restored.</exception>
    /// <exception cref="IOException">The store or the disk has failed, or the disk is too small.</exception>
    public async Task<RebuiltState> RunAsync(CancellationToken cancel)
    {
        try
        {
            return await ReplayFromEarlierBaseAsync(cancel).ConfigureAwait(false);
        }
        catch (InvalidDataException refused) when (target.IsRevision && refused.InnerException is UnusableObjectException cause)
        {
            var state = await TryLoadLaterBaseAsync(cancel).ConfigureAwait(false);
            if (state is null)
            {
                throw;
            }

            state.Warning = TimelineSearch.LaterBaseWarning(cause, state.Position);
            return state;
        }
    }

    /// <returns>Null if no later base with the target's revision is usable.</returns>
    private async Task<RebuiltState?> TryLoadLaterBaseAsync(CancellationToken cancel)
    {
        var bases = await _timeline.ListBasesAsync(cancel).ConfigureAwait(false);
        foreach (var later in bases.Where(stored => stored.Position.Index > target.Position.Index && stored.Position.Revision == target.Position.Revision))
        {
            var state = await TryLoadAsync(later, cancel).ConfigureAwait(false);
            if (state is not null)
            {
                return state;
            }
        }

        return null;
    }

    private async Task<RebuiltState> ReplayFromEarlierBaseAsync(CancellationToken cancel)
    {
        var first = target.Range.Bases.Last(stored => stored.Position.Index <= target.Position.Index);
        var state = await TryLoadAsync(first, cancel).ConfigureAwait(false);
        if (state is not null)
        {
            return await ReplayAsync(state, target.Range.Log, cancel).ConfigureAwait(false);
        }

        var bases = await _timeline.ListBasesAsync(cancel).ConfigureAwait(false);
        var alternatives = bases.Where(stored => stored.Position.Index <= target.Position.Index && stored != first);
        foreach (var older in alternatives.Reverse())
        {
            var earlier = await TryLoadAsync(older, cancel).ConfigureAwait(false);
            if (earlier is not null)
            {
                earlier.Warning = $"{_unusable[0].Message}. An older base was used instead, and gives the same state.";
                return await ReplayAsync(earlier, log: null, cancel).ConfigureAwait(false);
            }
        }

        throw new InvalidDataException($"{WhyNot(_unusable[0])}. No earlier point can be restored.", _unusable[0]);
    }

    private string WhyNot(UnusableObjectException unusable) => $"{target.Position} cannot be restored: {RestoreRefusal.Explain(unusable, _timeline)}";

    /// <summary>Selects the objects with the entries from a state to the target.</summary>
    private List<LogObject> LogAfter(BackupPosition start, IEnumerable<LogObject> log)
    {
        if (start.Index >= target.Position.Index)
        {
            return [];
        }

        var later = log.Where(stored => stored.Last.Index > start.Index).ToList();
        var endingBeforeTarget = later.Count(stored => stored.Last.Index < target.Position.Index);
        return [.. later.Take(endingBeforeTarget + 1)];        // the next object holds the target
    }

    /// <returns>Null if an object of the base is unusable.</returns>
    private async Task<RebuiltState?> TryLoadAsync(BaseObject stored, CancellationToken cancel)
    {
        ScratchDirectory? scratch = null;
        var syncing = Task.CompletedTask;
        try
        {
            var content = await _timeline.ReadAsync(stored, cancel).ConfigureAwait(false);
            var parts = content.Segments.SelectMany(stored.Segments.PartsOf, static (segment, part) => (Segment: segment, Part: part)).ToList();
            var needsUnusablePart = parts.Exists(needed => _unusable.Exists(known => known.Name == needed.Part.Name));
            if (needsUnusablePart)
            {
                return null;
            }

            var logBytes = LogAfter(stored.Position, target.Range.Log).Sum(static log => log.Bytes);
            Expects?.Invoke(parts.Sum(static needed => (long)needed.Part.Bytes + ObjectEnvelope.Overhead) + logBytes);
            var files = await _timeline.Executor.Run("restore", () => Prepare(content), cancel).ConfigureAwait(false);
            scratch = files;
            var downloads = _timeline.ReadAllAsync(parts, static needed => (needed.Part.Name, needed.Part.Bytes), cancel);
            await foreach (var ((segment, part), payload) in downloads.ConfigureAwait(false))
            {
                var path = $"{directory}/{segment.Name}";
                await _timeline.Executor.Run("restore", () => Write(path, part.Offset, payload.Span)).ConfigureAwait(false);
                var isLastPart = part.Offset + part.Bytes == segment.Bytes;
                if (isLastPart)
                {
                    await syncing.ConfigureAwait(false);
                    syncing = _timeline.Executor.Run("restore", () => Sync(path));
                }
            }

            await syncing.ConfigureAwait(false);
            var state = await _timeline.Executor.Run("restore", () => new RebuiltState(files, content, stored.Position, Keys), cancel).ConfigureAwait(false);
            scratch = null;
            return state;

            void Write(string path, long offset, ReadOnlySpan<byte> bytes)
            {
                using var file = files.Open(path, offset == 0 ? DiskOpen.Create : DiskOpen.Write);
                file.Write(bytes, offset);
            }
        }
        catch (UnusableObjectException unusable)
        {
            _unusable.Add(unusable);
            return null;
        }
        finally
        {
            await syncing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            scratch?.Dispose();
        }
    }

    /// <summary>Syncs a segment during the next download. A restore then need not wait for it, and a running member's log has no large backlog.</summary>
    private void Sync(string path)
    {
        using var file = disk.Open(path, DiskOpen.Write);
        file.Sync();
    }

    private ScratchDirectory Prepare(BaseContent content)
    {
        var scratch = new ScratchDirectory(disk, directory);
        scratch.RequireRoom(content.Segments.Sum(static segment => segment.Bytes));
        return scratch;
    }

    /// <param name="log">The objects to replay; null to list them.</param>
    private async Task<RebuiltState> ReplayAsync(RebuiltState state, IReadOnlyList<LogObject>? log, CancellationToken cancel)
    {
        var start = state.Position;
        var reached = start;
        try
        {
            if (log is null)
            {
                var listed = await _timeline.ListLogAsync(LogObject.NameBefore(start.Index), cancel).ConfigureAwait(false);
                var ranges = BackupRange.Of([new BaseObject(start, default)], listed);
                log = ranges[0].Log;
            }

            var needed = LogAfter(start, log);
            var downloads = _timeline.ReadAllAsync(needed, static stored => (stored.Name, stored.Bytes), cancel);
            await foreach (var (stored, payload) in downloads.ConfigureAwait(false))
            {
                await _timeline.Executor.Run("restore", () => Apply(state, stored, payload)).ConfigureAwait(false);
                reached = state.Position;
            }

            if (reached.Index == target.Position.Index)
            {
                return state;
            }

            // If a newer base was unusable, the log of an older base need not reach the target, so that base is the cause to report.
            if (_unusable.Count > 0)
            {
                throw _unusable[0];
            }

            throw _timeline.Unusable(needed[^1].Name, "it ends early");
        }
        catch (UnusableObjectException unusable)
        {
            state.Dispose();
            throw new RestoreRefusal(WhyNot(unusable), reached) { Folder = target.Folder }.ToException(unusable);
        }
        catch
        {
            state.Dispose();
            throw;
        }
    }

    private void Apply(RebuiltState state, LogObject stored, ReadOnlyMemory<byte> payload)
    {
        try
        {
            state.Apply(new LogContent(payload.Span, stored.First), target.Position.Index);
        }
        catch (InvalidDataException bad)
        {
            throw _timeline.Unusable(stored.Name, bad.Message, bad);
        }
    }
}

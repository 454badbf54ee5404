using Kv.Persistence.Io;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Rebuilds a state of a timeline: downloads the newest base before it, and replays the log from there.</summary>
/// <remarks>If that base is unusable, an older one and a longer log give the same state.</remarks>
/// <param name="disk">The disk with the scratch directory.</param>
/// <param name="directory">The scratch directory. It needs room for the segments of a base.</param>
internal sealed class TimelineRestore(IDisk disk, string directory, RestoreTarget target)
{
    private readonly Timeline _timeline = target.Timeline;
    private readonly List<UnusableObjectException> _unusable = [];

    /// <summary>Rebuilds the state. The caller disposes it.</summary>
    /// <exception cref="InvalidDataException">An object is unusable; the message names it, and the last point that can be restored.</exception>
    /// <exception cref="IOException">The store or the disk has failed, or the disk is too small.</exception>
    public async Task<RebuiltState> RunAsync(CancellationToken cancel)
    {
        var first = target.Range.Bases.Last(stored => stored.Position.Index <= target.Position.Index);
        if (await TryLoadAsync(first, cancel).ConfigureAwait(false) is { } state)
        {
            return await ReplayAsync(state, target.Range.Log, cancel).ConfigureAwait(false);
        }

        var bases = await _timeline.ListBasesAsync(cancel).ConfigureAwait(false);
        foreach (var older in bases.Where(stored => stored.Position.Index <= target.Position.Index && stored != first).Reverse())
        {
            if (await TryLoadAsync(older, cancel).ConfigureAwait(false) is { } earlier)
            {
                earlier.Warning = $"{_unusable[0].Message}. An older base was used instead, and gives the same state.";
                return await ReplayAsync(earlier, log: null, cancel).ConfigureAwait(false);
            }
        }

        throw new InvalidDataException($"{target.Position} cannot be restored: {_unusable[0].Message}. No earlier point can be restored.", _unusable[0]);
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
            if (parts.Exists(needed => _unusable.Exists(known => known.Name == needed.Part.Name)))
            {
                return null;
            }

            var files = scratch = await _timeline.Executor.Run("restore", () => Prepare(content), cancel).ConfigureAwait(false);
            var downloads = _timeline.ReadAllAsync(parts, static needed => (needed.Part.Name, needed.Part.Bytes), cancel);
            await foreach (var ((segment, part), payload) in downloads.ConfigureAwait(false))
            {
                var path = $"{directory}/{segment.Name}";
                await _timeline.Executor.Run("restore", () => Write(path, part.Offset, payload.Span)).ConfigureAwait(false);
                if (part.Offset + part.Bytes == segment.Bytes)
                {
                    await syncing.ConfigureAwait(false);
                    syncing = _timeline.Executor.Run("restore", () => Sync(path));
                }
            }

            await syncing.ConfigureAwait(false);
            var state = await _timeline.Executor.Run("restore", () => new RebuiltState(files, content, stored.Position), cancel).ConfigureAwait(false);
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
        var (start, reached) = (state.Position, state.Position);
        try
        {
            log ??= BackupRange.Of(
                [new BaseObject(start, default)], await _timeline.ListLogAsync(LogObject.NameBefore(start.Index), cancel).ConfigureAwait(false))[0].Log;
            var needed = log.Where(stored => stored.Last.Index > start.Index).ToList();
            var count = start.Index == target.Position.Index ? 0 : needed.Count(stored => stored.Last.Index < target.Position.Index) + 1;
            var downloads = _timeline.ReadAllAsync(needed.Take(count), static stored => (stored.Name, stored.Bytes), cancel);
            await foreach (var (stored, payload) in downloads.ConfigureAwait(false))
            {
                await _timeline.Executor.Run("restore", () => Apply(state, stored, payload)).ConfigureAwait(false);
                reached = state.Position;
            }

            return reached.Index == target.Position.Index ? state : throw _unusable.FirstOrDefault() ?? _timeline.Unusable(needed[^1].Name, "it ends early");
        }
        catch (UnusableObjectException unusable)
        {
            state.Dispose();
            throw new RestoreRefusal($"{target.Position} cannot be restored: {unusable.Message}", reached).ToException(unusable);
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

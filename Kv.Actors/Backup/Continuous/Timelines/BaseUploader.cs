using Kv.Actors.Backups;
using Kv.Actors.Replication;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Uploads a new checkpoint of the member as a base: first the segments that its folder lacks, then the manifest.</summary>
/// <param name="unreadable">The names of listed objects that must be uploaded again.</param>
internal sealed class BaseUploader(BackupSource source, Timeline timeline, IReadOnlyCollection<string> unreadable)
{
    private readonly SegmentFolder _folder = new(source.Self, timeline.Keys.Current);
    private readonly BackupPace _pace = new(source.Shared.Clock, () => source.Root.AppliedIndex);
    private long _bytes;

    /// <summary>Writes and uploads a checkpoint. After a failure, the next attempt skips the parts that have arrived.</summary>
    /// <returns>The bytes that were uploaded.</returns>
    /// <exception cref="IOException">The store or the member's disk has failed, or a segment is damaged.</exception>
    public async Task<long> UploadAsync(CancellationToken cancel)
    {
        var listed = await timeline.ListAsync(_folder.Path, "", cancel).ConfigureAwait(false);
        var stored = Timeline.ReadableSizes(listed.ExceptBy(unreadable, static entry => entry.Name));
        await source.CheckpointAsync(cancel).ConfigureAwait(false);
        var files = new List<(SegmentInfo Segment, IDiskFile Opened)>();
        try
        {
            var manifest = await source.Shared.Executor.Run("backup base", () => Open(stored, files), cancel).ConfigureAwait(false);
            var position = new BackupPosition(manifest.Meta.Index, manifest.Meta.Terms.ElectionAt(manifest.Meta.Index), manifest.Revision, source.Time);
            var reader = new SegmentReader();
            foreach (var (segment, file) in files)
            {
                await source.Shared.Executor.Run("backup segment", () => reader.Verify(file, segment)).ConfigureAwait(false);
                foreach (var part in Missing(segment, stored))
                {
                    await UploadAsync(part.Name, part.Bytes, buffer => SegmentReader.Read(file, buffer.Payload, part.Offset), cancel).ConfigureAwait(false);
                }

                file.Dispose();                                // a later checkpoint may have deleted it
            }

            var tip = await WaitForLogAsync(position.Index, cancel).ConfigureAwait(false);
            var uploaded = new BaseObject(position, _folder).ListedAfter(tip.Base);
            await UploadAsync(uploaded.Name, manifest.Bytes.Length, buffer => manifest.Bytes.CopyTo(buffer.Payload), cancel).ConfigureAwait(false);
            return _bytes;
        }
        catch (DamagedFileException damage) when (source.Member.Checkpoints.Segments.Lost?.Describe() is { } lost)
        {
            throw new IOException($"{lost}: {damage.Message}", damage);        // writing the segment again would not help
        }
        catch (DamagedFileException damage)
        {
            source.Member.Checkpoints.Segments.ReportDamage(damage.Path);      // the checkpoint of the next attempt writes it again
            throw;
        }
        finally
        {
            files.ForEach(static pair => pair.Opened.Dispose());
        }
    }

    /// <summary>Waits until the log has reached an index. Members continue the log after the newest base, so an earlier base would leave a gap.</summary>
    private async Task<TimelineTip> WaitForLogAsync(ulong index, CancellationToken cancel)
    {
        const int MaxWaits = 120;
        var tip = await TimelineTip.ReadAsync(timeline, await timeline.ListBasesAsync(cancel).ConfigureAwait(false), cancel).ConfigureAwait(false);
        for (var waits = 0; !(tip.Newest?.Index >= index); waits++)
        {
            if (waits == MaxWaits)
            {
                throw new IOException($"a new base waits for the changes before it, and no member uploads them to {timeline.Location}");
            }

            await source.DelayAsync(source.Settings.UploadInterval / 4, cancel).ConfigureAwait(false);
            tip = await tip.RefreshAsync(timeline, cancel).ConfigureAwait(false);
        }

        return tip;
    }

    private IEnumerable<SegmentPart> Missing(SegmentInfo segment, Dictionary<string, long> stored) =>
        _folder.PartsOf(segment).Where(part => stored.GetValueOrDefault(part.Name) != part.Bytes);

    /// <summary>Reads the newest manifest, and opens the segments to upload before a later checkpoint can delete them.</summary>
    private BaseContent Open(Dictionary<string, long> stored, List<(SegmentInfo, IDiskFile)> files)
    {
        var directory = source.Member.Checkpoints.Segments.Files;
        return directory.WithoutSweep(() =>
        {
            if (CheckpointFile.List(directory.Disk, directory.Path, RaftActor.Id) is not [{ HasSegments: true } newest, ..])
            {
                throw new IOException("the member has not migrated its checkpoints to data format 2 yet");
            }

            using var file = directory.Disk.Open(newest.Path, DiskOpen.Read);
            CheckpointFile.Open(directory.Disk, newest.Path).Dispose();        // verifies the checksum
            var bytes = new byte[file.Length];
            SegmentReader.Read(file, bytes, 0);
            var manifest = new BaseContent(bytes);
            foreach (var segment in manifest.Segments.Where(segment => Missing(segment, stored).Any()))
            {
                files.Add((segment, directory.Open(segment)));
            }

            return manifest;
        });
    }

    /// <summary>Uploads one object. While the store is busy, it then pauses as a scheduled backup does, for half a second at most.</summary>
    private async Task UploadAsync(string name, int bytes, Action<ObjectBuffer> fill, CancellationToken cancel)
    {
        using var buffer = new ObjectBuffer(bytes);
        _pace.Restart();
        await source.Shared.Executor.Run("backup part", () => fill(buffer)).ConfigureAwait(false);
        await timeline.WriteAsync(name, buffer, cancel).ConfigureAwait(false);
        _bytes += buffer.Whole.Length;
        source.Shared.Metrics.ContinuousBackup.UploadedBytes.Add(buffer.Whole.Length);
        await source.DelayAsync(TimeSpan.FromTicks(Math.Min(_pace.Due().Ticks, TimeSpan.TicksPerSecond / 2)), cancel).ConfigureAwait(false);
    }
}

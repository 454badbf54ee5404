using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;

namespace Kv.Testing.Processes;

/// <summary>Inspects and damages the data directory of a real member.</summary>
/// <param name="dataDir">The member's <c>--data-dir</c>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DataFiles(string dataDir)
{
    /// <summary>The content of the format file, such as <c>kvactors-data 2</c>.</summary>
    public string Format => File.ReadAllText(Path.Combine(dataDir, "member", DataDirectory.FormatName)).TrimEnd();

    /// <summary>Whether the directory has format 2, and a checkpoint in that format.</summary>
    public bool HasMigrated => Format == "kvactors-data 2" && Manifests.Length > 0;

    /// <summary>The manifests of the member's own checkpoints, oldest first.</summary>
    public string[] Manifests => Find("*-*-*.manifest");

    /// <summary>Lists the files in the directory of checkpoints that match a pattern, by name.</summary>
    public string[] Find(string pattern) => [.. Directory.GetFiles(Path.Combine(dataDir, "member", "snap"), pattern).Order(StringComparer.Ordinal)];

    /// <summary>Returns the number of dead records in each segment of the newest checkpoint.</summary>
    public int[] DeadRecords() => [.. NewestSegments().Select(static segment => segment.Dead.Count)];

    /// <summary>Describes every file's name, time and content, to show that nothing was changed.</summary>
    public string Digest() =>
        string.Join('\n', Directory.GetFileSystemEntries(dataDir, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
            .Select(static path =>
                $"{path} {File.GetLastWriteTimeUtc(path):O} {(File.Exists(path) ? Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path))) : "")}"));

    /// <summary>Makes unpacked files pass for those that the member wrote, as in an update. From a copy, it would skip revisions and end leases.</summary>
    internal void PassForOriginal()
    {
        var path = Path.Combine(dataDir, "member", "kvactors-run");
        var record = JsonNode.Parse(File.ReadAllBytes(path))!.AsObject();
        record.Remove("file");
        record.Remove("log-file");
        record["directory"] = PhysicalDisk.Instance.CreatedAt(Path.Combine(dataDir, "member", DataDirectory.FormatName));
        File.WriteAllText(path, record.ToJsonString());
    }

    /// <summary>Waits until the files of a running member meet a condition. Returns false if they do not within two minutes.</summary>
    public Task<bool> WaitAsync(Func<DataFiles, bool> isSo) => Eventually.HoldsWithinAsync(Eventually.Limit, () => Task.FromResult(isSo(this)));

    /// <summary>Flips a bit of a key's value in its segment, as a failing disk would. The member may be running.</summary>
    /// <returns>The path of the segment.</returns>
    public string DamageValue(string key)
    {
        var (segment, offset, _) = Locate(key);
        using var file = File.OpenHandle(PathOf(segment), FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        var first = new byte[1];
        RandomAccess.Read(file, first, offset);
        first[0] ^= 1;
        RandomAccess.Write(file, first, offset);
        return PathOf(segment);
    }

    /// <summary>Changes a key's value in a stopped member's checkpoints, and all checksums with it, so that only a comparison of members detects it.</summary>
    public void ChangeValue(string key)
    {
        var (segment, offset, fields) = Locate(key);
        var bytes = File.ReadAllBytes(PathOf(segment));
        var index = bytes.AsSpan((int)segment.IndexOffset);
        var value = bytes.AsSpan((int)offset, fields.ValueLength);
        var record = index[index.IndexOf(Encoding.UTF8.GetBytes(key))..];
        var checksum = record[record.IndexOf(BitConverter.GetBytes(fields.ValueChecksum))..];
        SegmentInfo changed;
        do
        {
            BinaryPrimitives.WriteInt32LittleEndian(value, BinaryPrimitives.ReadInt32LittleEndian(value) + 1);
            BinaryPrimitives.WriteUInt32LittleEndian(checksum, Crc32C.Compute(value));
            changed = segment with { IndexChecksum = Crc32C.Compute(index) };
        }
        while (IndexFields(changed).Length != IndexFields(segment).Length);        // the manifests are changed in place

        File.Delete(PathOf(segment));
        File.WriteAllBytes(PathOf(changed), bytes);
        foreach (var path in Manifests)
        {
            var manifest = File.ReadAllBytes(path);
            if (manifest.AsSpan().IndexOf(IndexFields(segment)) is >= 0 and var at)
            {
                IndexFields(changed).CopyTo(manifest, at);
                SHA256.HashData([.. "kvactors-manifest"u8, .. manifest[..^SHA256.HashSizeInBytes]], manifest.AsSpan(^SHA256.HashSizeInBytes));
                File.WriteAllBytes(path, manifest);
            }
        }
    }

    /// <summary>Encodes the length and checksum of a segment's index as a manifest does.</summary>
    private static byte[] IndexFields(SegmentInfo segment)
    {
        var fields = new ArrayBufferWriter<byte>();
        Varint.Write(fields, (ulong)segment.IndexBytes);
        Varint.Write(fields, segment.IndexChecksum);
        return fields.WrittenSpan.ToArray();
    }

    private string PathOf(SegmentInfo segment) => Path.Combine(dataDir, "member", "snap", segment.Name);

    private List<SegmentInfo> NewestSegments()
    {
        using var manifest = CheckpointFile.Open(PhysicalDisk.Instance, Manifests[^1]);
        return SegmentManifest.Read(manifest.Reader);
    }

    /// <summary>Finds a key's oldest live record in the newest checkpoint, with the offset of its value.</summary>
    private (SegmentInfo Segment, long Offset, RecordFields Fields) Locate(string key)
    {
        var reader = new SegmentReader();
        foreach (var segment in NewestSegments())
        {
            using var file = PhysicalDisk.Instance.Open(PathOf(segment), DiskOpen.Read);
            for (reader.Begin(file, segment); reader.MoveNext();)
            {
                if (Encoding.UTF8.GetString(reader.Key) == key)
                {
                    return (segment, reader.ValueOffset, reader.Fields);
                }
            }
        }

        throw new InvalidOperationException($"no segment in {dataDir} has the key {key}");
    }
}

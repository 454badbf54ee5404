using System.Buffers;
using System.Text;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;
using Kv.Testing;

namespace Kv.Persistence.Tests.Incremental;

/// <summary>A directory of segments and manifests on a simulated disk.</summary>
internal sealed class SegmentFixture
{
    public const string Folder = "/snap";

    public SegmentFixture(int seed = 1)
    {
        Disk = new SimDisk(seed);
        Disk.CreateDirectory(Folder);
        Files = new SegmentDirectory(Disk, Folder);
    }

    /// <summary>A put, a put with a lease and a sub revision, a tombstone, and an empty value.</summary>
    public static (string Key, RecordFields Fields, string Value)[] Sample =>
    [
        Put("a", new RecordId(2, 0), "123456789"),
        ("bc", Put("", new RecordId(300, 1), "123456789").Fields with { CreateRevision = 2, Version = 7, Lease = -1 }, "123456789"),
        ("a", new RecordFields(new RecordId(301, 0), 0, 0, 0, 0, 0), ""),
        Put("e", new RecordId(302, 0), ""),
    ];

    public SimDisk Disk { get; }

    public SegmentDirectory Files { get; }

    public static (string Key, RecordFields Fields, string Value) Put(string key, RecordId id, string value) =>
        (key, new RecordFields(id, id.Main, 1, 0, value.Length, Crc32C.Compute(Encoding.ASCII.GetBytes(value))), value);

    /// <summary>Writes a segment whose records have a weight of 10 each.</summary>
    public SegmentInfo Write(params (string Key, RecordFields Fields, string Value)[] records)
    {
        using var writer = new SegmentWriter(Files.Create(), static file => file.Sync(), new ArrayBufferWriter<byte>());
        foreach (var (key, fields, value) in records)
        {
            writer.Add(Encoding.ASCII.GetBytes(key), fields, Encoding.ASCII.GetBytes(value), 10);
        }

        var segment = writer.Finish();
        Files.Add(segment, new SegmentReader());
        return segment;
    }

    /// <summary>Writes a segment with one value.</summary>
    public SegmentInfo Write(long main, int valueBytes = 100) => Write(Put("k", new RecordId(main, 0), new string((char)('a' + main), valueBytes)));

    public string WriteManifest(long number, params SegmentInfo[] segments) =>
        CheckpointFile.WriteManifest(Disk, Folder, new CheckpointInfo("raft", number, 1), writer => SegmentManifest.Write(writer, segments));

    public List<(string Key, RecordFields Fields, string Value)> Read(SegmentInfo segment)
    {
        using var file = Files.Open(segment);
        var (reader, records) = (new SegmentReader(), new List<(string, RecordFields, string)>());
        for (reader.Begin(file, segment); reader.MoveNext();)
        {
            records.Add((Encoding.ASCII.GetString(reader.Key), reader.Fields, Encoding.ASCII.GetString(reader.ReadValue())));
        }

        return records;
    }

    /// <summary>Returns a copy with one to three bytes changed, inserted or removed.</summary>
    public static byte[] Mutate(byte[] bytes, Random random)
    {
        var changed = bytes.ToList();
        for (var changes = random.Next(1, 4); changes > 0; changes--)
        {
            var (at, value) = (random.Next(changed.Count), random.GetItems<byte>([0, 1, 0x7f, 0x80, 0xff, (byte)random.Next(256)], 1)[0]);
            changed.RemoveRange(at, random.Next(2));
            changed.InsertRange(at, Enumerable.Repeat(value, random.Next(8) == 0 ? random.Next(11) : random.Next(2)));
        }

        return [.. changed];
    }
}

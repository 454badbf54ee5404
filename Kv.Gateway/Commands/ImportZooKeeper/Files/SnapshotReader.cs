using System.IO.Compression;

namespace Kv.Gateway.Commands.ImportZooKeeper.Files;

/// <summary>Reads a snapshot of ZooKeeper, which may be compressed with gzip or Snappy.</summary>
/// <remarks><code>
///  header    "ZKSN", int 2, long database id
///  sessions  list of: long id, int timeout
///  ACLs      list of: long number, ACL
///  nodes     path (empty for the root), data, long ACL number (-1: open), long czxid, mzxid, ctime, mtime,
///            int version, creations, aversion, long owner, pzxid; parents come first
///  end       the path "/", long Adler-32 of everything before it; what follows is not needed
/// </code></remarks>
internal static class SnapshotReader
{
    private const int Magic = 0x5a4b534e, FormatVersion = 2;

    private const long TtlBits = (1L << 40) - 1;

    /// <summary>Reads a whole snapshot, and verifies its checksum.</summary>
    /// <param name="file">Seekable.</param>
    /// <param name="name">The file's name, for errors.</param>
    /// <exception cref="InvalidDataException">It is damaged; the message has the file, the offset and the cause.</exception>
    public static SavedTree Read(Stream file, string name)
    {
        using var decompressed = Decompress(file);
        var input = new JuteInput(decompressed ?? file);
        try
        {
            return Read(input);
        }
        catch (InvalidDataException damage)
        {
            throw new InvalidDataException($"{name}, offset {input.Offset}{(decompressed is null ? "" : " after decompression")}: {damage.Message}", damage);
        }
    }

    private static Stream? Decompress(Stream file)
    {
        Span<byte> first = stackalloc byte[SnappyInput.Magic.Length];
        first = first[..file.ReadAtLeast(first, first.Length, throwOnEndOfStream: false)];
        file.Position = 0;
        if (first is [0x1f, 0x8b, ..])
        {
            return new GZipStream(file, CompressionMode.Decompress, leaveOpen: true);
        }

        return first.SequenceEqual(SnappyInput.Magic) ? new SnappyInput(file) : null;
    }

    private static SavedTree Read(JuteInput input)
    {
        if (input.ReadInt() != Magic || input.ReadInt() != FormatVersion)
        {
            throw new InvalidDataException($"it does not begin like a snapshot of ZooKeeper, with ZKSN and version {FormatVersion}");
        }

        input.ReadLong();
        var sessions = new HashSet<long>();
        for (var left = input.ReadCount(); left > 0; left--)
        {
            sessions.Add(input.ReadLong());
            input.ReadInt();
        }

        var acls = new Dictionary<long, SavedAcl[]> { [-1] = SavedNode.OpenAcl };
        for (var left = input.ReadCount(); left > 0; left--)
        {
            var number = input.ReadLong();
            acls[number] = input.ReadAcl();
        }

        var firstPath = input.ReadString();
        if (firstPath.Length != 0)
        {
            throw new InvalidDataException("the first node is not the root");
        }

        var tree = new SavedTree(ReadNode(input, acls, sessions)) { Sessions = sessions };
        for (var path = input.ReadString(); path != "/"; path = input.ReadString())
        {
            var node = ReadNode(input, acls, sessions);
            var parent = tree.Put(path, node);
            if (parent is null)
            {
                throw new InvalidDataException($"the node {path[..Math.Min(path.Length, 200)]} has no parent");
            }
        }

        var computedChecksum = input.Checksum();
        var storedChecksum = input.ReadLong();
        if (computedChecksum != storedChecksum)
        {
            throw new InvalidDataException("the checksum is wrong");
        }

        return tree;
    }

    private static SavedNode ReadNode(JuteInput input, Dictionary<long, SavedAcl[]> acls, HashSet<long> sessions)
    {
        var node = new SavedNode
        {
            Data = input.ReadBuffer(),
            Acl = acls.GetValueOrDefault(input.ReadLong()),
            Czxid = input.ReadLong(),
            Mzxid = input.ReadLong(),
            Ctime = input.ReadLong(),
            Mtime = input.ReadLong(),
            Version = input.ReadInt(),
            Creations = input.ReadInt(),
            Aversion = input.ReadInt(),
        };

        // A TTL is stored below the top byte 0xff, or 0x80 in ZooKeeper 3.5.3. The sessions of the servers 255 and 128 can look the same.
        var owner = input.ReadLong();
        if (owner == long.MinValue)
        {
            node.IsContainer = true;
        }
        else if (owner >>> 40 is 0xff0000 or 0x800000 && !sessions.Contains(owner))
        {
            node.TtlMilliseconds = owner & TtlBits;
        }
        else
        {
            node.Session = owner;
        }

        node.Pzxid = input.ReadLong();
        return node;
    }
}

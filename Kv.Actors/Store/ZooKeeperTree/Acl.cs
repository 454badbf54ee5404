using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>The permissions of an ACL entry, as on the wire.</summary>
[Flags]
internal enum Permissions
{
    None = 0,
    Read = 1,
    Write = 2,
    Create = 4,
    Delete = 8,
    Admin = 16,
    All = Read | Write | Create | Delete | Admin,
}

/// <summary>An entry of an access control list.</summary>
internal readonly record struct AclEntry(Permissions Permissions, string Scheme, string Id)
{
    /// <summary>The entry that gives everyone all permissions.</summary>
    public static AclEntry Open { get; } = new(Permissions.All, Schemes.World, "anyone");

    private static readonly AclEntry[] _openList = [Open];

    /// <summary>The encoded list of <see cref="Open"/> alone, which most requests have.</summary>
    private static ReadOnlySpan<byte> OpenListBytes => "\0\0\0\u0001\0\0\0\u001f\0\0\0\u0005world\0\0\0\u0006anyone"u8;

    /// <summary>Reads the list of a request, without allocating for the most common one.</summary>
    public static IReadOnlyList<AclEntry> ReadRequested(ref JuteReader reader)
    {
        if (!reader.Rest.Span.StartsWith(OpenListBytes))
        {
            return ReadList(ref reader);
        }

        reader.Take(OpenListBytes.Length);
        return _openList;
    }

    /// <summary>Reads a list. Null strings are read as empty, because kazoo sends an empty string as null.</summary>
    public static List<AclEntry> ReadList(ref JuteReader reader)
    {
        var entries = new List<AclEntry>(1);
        for (var count = reader.ReadInt(); count > 0; count--)
        {
            entries.Add(new AclEntry((Permissions)reader.ReadInt(), reader.ReadNullableString() ?? "", reader.ReadNullableString() ?? ""));
        }

        return entries;
    }

    public static void WriteList(JuteWriter writer, IReadOnlyList<AclEntry> entries)
    {
        writer.WriteInt(entries.Count);
        foreach (var (permissions, scheme, id) in entries)
        {
            writer.WriteInt((int)permissions);
            writer.WriteString(scheme);
            writer.WriteString(id);
        }
    }

    /// <summary>Whether the scheme is known and the id has its form.</summary>
    public bool IsValid => Scheme switch
    {
        Schemes.World => Id == Open.Id,
        Schemes.Digest => Id.TrimEnd(':').AsSpan().Count(':') == 1,            // Java's split drops empty parts at the end
        Schemes.Ip => AddressRange.Parse(Id) is not null,
        Schemes.X509 => Id.IndexOf('=', StringComparison.Ordinal) > 0,
        Schemes.Sasl => true,
        _ => false,
    };

    /// <summary>Replaces the password hash of a digest entry with <c>x</c>.</summary>
    public AclEntry WithoutHash() => Scheme == Schemes.Digest ? this with { Id = $"{Id.Split(':')[0]}:x" } : this;
}

/// <summary>A node's access control list, as it is stored: a Jute list, or no bytes for <see cref="AclEntry.Open"/> alone, which most nodes have.</summary>
internal readonly record struct Acl(ReadOnlyMemory<byte> Encoded)
{
    /// <summary>Limit of the encoded size. A node's record contains its ACL, and is written again whenever a child is created or deleted.</summary>
    public const int MaxBytes = 16 * 1024;

    public static Acl Of(IReadOnlyList<AclEntry> entries)
    {
        if (entries is [var only] && only == AclEntry.Open)
        {
            return default;
        }

        var writer = new JuteWriter();
        AclEntry.WriteList(writer, entries);
        return new Acl(writer.Written);
    }

    /// <summary>Validates the list in a request: drops duplicates, and replaces the scheme <c>auth</c> with the caller's authenticated ids.</summary>
    /// <returns>Null if the list is empty, invalid or too large.</returns>
    public static Acl? Resolve(IReadOnlyList<AclEntry> requested, Identities caller)
    {
        if (requested is [var only] && only == AclEntry.Open)
        {
            return default(Acl);
        }

        var (resolved, seen) = (new List<AclEntry>(), new HashSet<AclEntry>());
        foreach (var entry in requested.Where(seen.Add))
        {
            var before = resolved.Count;
            if (entry.Scheme == Schemes.Auth)
            {
                resolved.AddRange(caller.All.Where(static id => id.IsAuthenticated).Select(id => new AclEntry(entry.Permissions, id.Scheme, id.Id)));
            }
            else if (entry.IsValid)
            {
                resolved.Add(entry);
            }

            if (resolved.Count == before || resolved.Count > MaxBytes / 12)            // an entry takes at least 12 bytes
            {
                return null;
            }
        }

        return resolved.Count > 0 && Of(resolved) is { Encoded.Length: <= MaxBytes } acl ? acl : null;
    }

    /// <exception cref="InvalidDataException">The stored bytes are damaged.</exception>
    public List<AclEntry> Entries()
    {
        var reader = new JuteReader(Encoded);
        return Encoded.IsEmpty ? [AclEntry.Open] : AclEntry.ReadList(ref reader);
    }

    /// <summary>Whether a caller has any of the given permissions.</summary>
    public bool Allows(Identities caller, Permissions any) => Encoded.IsEmpty || caller.IsSuper || Allows(Entries(), caller, any);

    /// <summary>Whether a caller has any of the given permissions in a decoded list.</summary>
    public static bool Allows(List<AclEntry> entries, Identities caller, Permissions any) =>
        caller.IsSuper || entries.Exists(entry => (entry.Permissions & any) != 0 && caller.Match(entry.Scheme, entry.Id));
}

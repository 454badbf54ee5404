using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Kv.Actors.Model;

namespace Kv.Actors.Events;

/// <summary>The keys of one application's events. <see cref="PersistenceKeys"/> shows them all.</summary>
/// <remarks>
/// Ids and tags appear in the keys as readable text. <c>/</c>, <c>%</c>, a leading <c>@</c> and control characters are escaped as <c>%2F</c> and so on, so that
/// the key ranges of two ids never overlap. The keys of a named application have the prefix <c>@NAME/</c>. Numbers have 16 digits, so that keys sort
/// numerically.
/// </remarks>
internal sealed class EventKeys
{
    /// <summary>Largest sequence number, and largest revision, that fits into a key.</summary>
    public const long MaxNumber = 9_999_999_999_999_999;

    /// <summary>Largest size of a persistence id in a key.</summary>
    public const int MaxEscapedBytes = 3 * MaxNameBytes;

    private const int Digits = 16;
    private const int MaxNameBytes = 4096;

    private static readonly UTF8Encoding _utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);
    private readonly string _application;

    /// <summary>Creates the keys of an application; the name is empty for the unnamed application.</summary>
    public EventKeys(string application)
    {
        _application = application.Length == 0 ? "" : $"@{Escape(application)}/";
        (EventRoot, TagRoot, IdRoot, Section) =
            (Bytes(PersistenceKeys.Events + _application), Bytes(PersistenceKeys.Tags + _application),
                Bytes(PersistenceKeys.Ids + _application), Bytes($"{PersistenceKeys.Section}{_application}now"));
        (OrderRoot, OrderHead) = (Bytes(PersistenceKeys.Order + _application), [.. EventRoot, .. "%order"u8]);
    }

    /// <summary>The prefix of all event keys.</summary>
    public byte[] EventRoot { get; }

    /// <summary>The prefix of the tag index.</summary>
    public byte[] TagRoot { get; }

    /// <summary>The prefix of the keys of persistence ids.</summary>
    public byte[] IdRoot { get; }

    /// <summary>The key whose revision is the number of the current section of the tag index.</summary>
    public byte[] Section { get; }

    /// <summary>The prefix of the chunks of the index of all events.</summary>
    public byte[] OrderRoot { get; }

    /// <summary>The first key after those chunks.</summary>
    public byte[] OrderEnd => [.. OrderRoot, (byte)'9' + 1];

    /// <summary>The head of that index. It has the prefix of the events, but no escaped persistence id starts like it.</summary>
    public byte[] OrderHead { get; }

    /// <summary>The ranges of all event keys. They leave out the named applications, whose keys lie within the unnamed application's range.</summary>
    public (byte[] From, byte[] End)[] EventRanges => [(EventRoot, [.. EventRoot, (byte)'@']), ([.. EventRoot, (byte)'@' + 1], After(EventRoot))];

    /// <summary>The prefix of the states of all projections.</summary>
    public byte[] ProjectionRoot => Bytes(PersistenceKeys.Projections + _application);

    /// <summary>The key that changes whenever a projection is registered or moved back.</summary>
    public byte[] ProjectionEpoch => [.. ProjectionRoot, .. "%epoch"u8];

    /// <summary>The prefix of the events of a persistence id.</summary>
    public byte[] EventsOf(string id) => Bytes($"{PersistenceKeys.Events}{_application}{Escape(id)}/");

    /// <summary>The prefix of a tag's index.</summary>
    public byte[] TagOf(string tag) => Bytes($"{PersistenceKeys.Tags}{_application}{Escape(tag)}/");

    /// <summary>The key of a persistence id that has had events.</summary>
    public byte[] Id(string id) => Bytes($"{PersistenceKeys.Ids}{_application}{Escape(id)}");

    /// <summary>The key that each new writer of a persistence id changes.</summary>
    public byte[] Writer(string id) => Bytes($"{PersistenceKeys.Writers}{_application}{Escape(id)}");

    /// <summary>The key that records how far a persistence id was imported from another journal.</summary>
    public byte[] Import(string id) => Bytes($"{PersistenceKeys.Imports}{_application}{Escape(id)}");

    /// <summary>The prefix of a projection's own state.</summary>
    public byte[] ProjectionOf(string name) => Bytes($"{PersistenceKeys.Projections}{_application}{Escape(name)}/");

    /// <summary>The prefix of a projection's read model.</summary>
    public byte[] ReadModelOf(string name) => Bytes($"{PersistenceKeys.ReadModels}{_application}{Escape(name)}/");

    /// <summary>The name in a projection's registration or offset key; null for any other key under <see cref="ProjectionRoot"/>.</summary>
    public string? RegisteredName(ReadOnlySpan<byte> key)
    {
        var name = Unescape(key[ProjectionRoot.Length..Math.Max(ProjectionRoot.Length, key.LastIndexOf((byte)'/'))]);
        return IsName(name) && (key.SequenceEqual(RegistrationOf(name)) || key.SequenceEqual(OffsetOf(name))) ? name : null;
    }

    public byte[] RegistrationOf(string projection) => [.. ProjectionOf(projection), .. "registration"u8];

    public byte[] OffsetOf(string projection) => [.. ProjectionOf(projection), .. "offset"u8];

    public byte[] OwnerOf(string projection) => [.. ProjectionOf(projection), .. "owner"u8];

    /// <summary>The prefix of the deletions that wait for a projection.</summary>
    public byte[] HeldBy(string projection) => Bytes($"{PersistenceKeys.Held}{_application}{Escape(projection)}/");

    /// <summary>The key of a deletion that waits until a projection has handled a revision.</summary>
    public byte[] Held(string projection, long revision, string id) => [.. Numbered(HeldBy(projection), revision), .. Bytes($"/{Escape(id)}")];

    /// <summary>The prefix of the events that a projection has skipped.</summary>
    public byte[] SkippedBy(string projection) => Bytes($"{PersistenceKeys.Skipped}{_application}{Escape(projection)}/");

    public byte[] Skipped(string projection, string id, long sequenceNr) => Numbered([.. SkippedBy(projection), .. Bytes($"{Escape(id)}/")], sequenceNr);

    /// <summary>The key that is put when an event with a tag is removed; with null, when any event is.</summary>
    public byte[] DeletedTag(string? tag) => Bytes($"{PersistenceKeys.DeletedTags}{_application}{(tag is null ? "%all" : Escape(tag))}");

    /// <summary>The prefix of the snapshots of a persistence id.</summary>
    public byte[] SnapshotsOf(string id) => Bytes($"{PersistenceKeys.Snapshots}{_application}{Escape(id)}/");

    /// <summary>The prefix of a snapshot's parts.</summary>
    public byte[] PartsOf(string id, long sequenceNr) =>
        [.. Numbered(Bytes($"{PersistenceKeys.SnapshotParts}{_application}{Escape(id)}/"), sequenceNr), (byte)'/'];

    /// <summary>The key of an event in a tag's index: <c>TAG/SECTION/</c>, followed by the event's key relative to <see cref="EventRoot"/>.</summary>
    public byte[] Tagged(byte[] tag, long section, byte[] eventKey) => [.. Numbered(tag, section), (byte)'/', .. eventKey.AsSpan(EventRoot.Length)];

    /// <summary>The tag under which a key of the tag index lists an event; null if it lists another.</summary>
    public string? TagIn(ReadOnlySpan<byte> tagged, ReadOnlySpan<byte> eventKey)
    {
        var name = eventKey[EventRoot.Length..];
        var prefixLength = tagged.Length - name.Length - Digits - 1;
        if (prefixLength <= TagRoot.Length + 1 || !tagged.EndsWith(name))
        {
            return null;
        }

        var tag = Unescape(tagged[TagRoot.Length..(prefixLength - 1)]);
        return IsName(tag) && tagged[..prefixLength].SequenceEqual(TagOf(tag)) ? tag : null;
    }

    /// <summary>The key of the event that a tag index key refers to.</summary>
    public byte[] EventOf(byte[] tag, ReadOnlySpan<byte> tagged) => [.. EventRoot, .. tagged[(tag.Length + Digits + 1)..]];

    /// <summary>The key of the event that an entry of the index of all events refers to.</summary>
    public byte[] EventOf(OrderEntry entry) => Numbered([.. EventRoot, .. entry.Name, (byte)'/'], entry.SequenceNr);

    /// <summary>Splits a key under <see cref="EventRoot"/> into the escaped id and the sequence number; null if it is no event of this application.</summary>
    public (byte[] Name, long SequenceNr)? SplitEvent(ReadOnlySpan<byte> key)
    {
        var length = key.Length - EventRoot.Length - Digits - 1;
        return length is > 0 and <= MaxEscapedBytes && key[EventRoot.Length] != '@' && key[EventRoot.Length..].IndexOf((byte)'/') == length
            && !key[^Digits..].ContainsAnyExceptInRange((byte)'0', (byte)'9')
            ? (key.Slice(EventRoot.Length, length).ToArray(), NumberOf(key))
            : null;
    }

    /// <summary>The section that a tag index key belongs to.</summary>
    /// <exception cref="InvalidDataException">It is not a key of the index.</exception>
    public static long SectionOf(byte[] tag, ReadOnlySpan<byte> tagged) =>
        tagged.Length > tag.Length + Digits && tagged[tag.Length + Digits] == '/' && ParseNumber(tagged, tag.Length) is > 0 and var section
            ? section
            : throw ForeignKey(tagged);

    /// <summary>The persistence id in an event's key, where it precedes the sequence number.</summary>
    public string IdOfEvent(ReadOnlySpan<byte> eventKey) => Unescape(eventKey[EventRoot.Length..^(Digits + 1)]);

    /// <summary>
    /// The persistence id in an id key; null if no id has that key. The keys of named applications lie within the unnamed application's range.
    /// </summary>
    public string? IdOf(ReadOnlySpan<byte> idKey) =>
        Unescape(idKey[IdRoot.Length..]) is var id && IsName(id) && idKey.SequenceEqual(Id(id)) ? id : null;

    /// <summary>The keys that continue a prefix with a digit. Any other key with the prefix cannot be an event or a tag, and is ignored.</summary>
    public static EventStoreQuery Numbers(ReadOnlySpan<byte> prefix) => new([.. prefix, (byte)'0'], [.. prefix, (byte)'9' + 1]);

    /// <summary>Whether a key with a prefix is among its <see cref="Numbers"/>.</summary>
    public static bool IsAmongNumbers(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> key) =>
        key.Length > prefix.Length && char.IsAsciiDigit((char)key[prefix.Length]);

    /// <summary>Appends a number to a prefix.</summary>
    public static byte[] Numbered(ReadOnlySpan<byte> prefix, long number)
    {
        var key = new byte[prefix.Length + Digits];
        prefix.CopyTo(key);
        return Utf8Formatter.TryFormat(number, key.AsSpan(prefix.Length), out _, new System.Buffers.StandardFormat('D', Digits))
            ? key
            : throw new ArgumentOutOfRangeException(nameof(number), number, $"above {MaxNumber}");
    }

    /// <summary>The number at the end of a key.</summary>
    public static long NumberOf(ReadOnlySpan<byte> key) => key.Length < Digits ? throw ForeignKey(key) : ParseNumber(key, key.Length - Digits);

    /// <summary>The number of a key that must consist of a prefix and a number.</summary>
    public static long NumberOf(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> key) =>
        key.Length == prefix.Length + Digits ? NumberOf(key) : throw ForeignKey(key);

    /// <summary>The first key after all keys with this prefix.</summary>
    public static byte[] After(ReadOnlySpan<byte> prefix)
    {
        var end = prefix.ToArray();
        end[^1]++;                                             // a slash or a digit
        return end;
    }

    /// <summary>The key that immediately follows a key.</summary>
    public static byte[] Next(ReadOnlySpan<byte> key) => [.. key, 0];

    private static bool IsName(string name) => name.Length > 0 && Encoding.UTF8.GetByteCount(name) <= MaxNameBytes;

    private static long ParseNumber(ReadOnlySpan<byte> key, int at) =>
        long.TryParse(key.Slice(at, Digits), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : throw ForeignKey(key);

    private static InvalidDataException ForeignKey(ReadOnlySpan<byte> key) =>
        new($"The key {Encoding.UTF8.GetString(key)} is not an event key: another client has written it. Delete it with etcdctl del.");

    private static byte[] Bytes(string text) => _utf8.GetBytes(text);

    private static string Escape(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (name.Length == 0)
        {
            throw new ArgumentException("A persistence id, a tag or an application's name must not be empty.", nameof(name));
        }

        if (Encoding.UTF8.GetByteCount(name) > MaxNameBytes)
        {
            throw new ArgumentException($"The name {name[..40]}… has more than {MaxNameBytes} bytes.", nameof(name));
        }

        if (name[0] != '@' && !name.AsSpan().ContainsAny('/', '%') && !name.AsSpan().ContainsAnyInRange('\0', '\x1f'))
        {
            return name;
        }

        var text = new StringBuilder(name.Length + 8);
        for (var i = 0; i < name.Length; i++)
        {
            _ = name[i] is '/' or '%' or < ' ' || (i == 0 && name[i] == '@')
                ? text.Append(CultureInfo.InvariantCulture, $"%{(int)name[i]:X2}")
                : text.Append(name[i]);
        }

        return text.ToString();
    }

    private static string Unescape(ReadOnlySpan<byte> name)
    {
        var text = Encoding.UTF8.GetString(name);
        return text.Contains('%', StringComparison.Ordinal) ? Uri.UnescapeDataString(text) : text;
    }
}

using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Kv.Actors.Model;
using Kv.Persistence.Io;
using static System.FormattableString;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The keys in a key file. The first encrypts new objects, and all of them decrypt. Immutable.</summary>
/// <remarks><code>
///  # one key on each line: 32 bytes in hexadecimal or Base64
///  9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
///  none        objects without encryption are accepted too
/// </code></remarks>
internal sealed class BackupKeys
{
    /// <summary>The id that objects without encryption have.</summary>
    public const uint NoKey = 0;

    private const int KeyBytes = 32;
    private readonly string _path;
    private readonly List<(uint Id, byte[] Key)> _keys;

    private BackupKeys(string path, List<(uint, byte[])> keys) => (_path, _keys) = (path, keys);

    /// <summary>No encryption.</summary>
    public static BackupKeys None { get; } = new("", [(NoKey, [])]);

    /// <summary>Id of the key that encrypts new objects.</summary>
    public uint Current => _keys[0].Id;

    /// <summary>The flag that gives a command these keys, after a space; empty without a key file.</summary>
    public string FileFlag => _path.Length == 0 ? "" : $" --backup-key-file={RecoveryAdvice.Quote(_path)}";

    /// <summary>Reads a key file.</summary>
    /// <param name="path">Empty for <see cref="None"/>.</param>
    /// <exception cref="InvalidDataException">The file cannot be read or is malformed. The message never has its content.</exception>
    public static BackupKeys Read(IDisk disk, string path)
    {
        try
        {
            return path.Length == 0 ? None : Parse(path, SmallFile.Read(disk, path));
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"the key file {path} cannot be read: {unreadable.Message}", unreadable);
        }
    }

    /// <summary>Parses the content of a key file, in UTF-8, or in UTF-16 with a byte order mark.</summary>
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    public static BackupKeys Parse(string path, byte[] content)
    {
        const string Advice = "a key has 32 bytes, in hexadecimal or Base64. Create one with: openssl rand -hex 32";
        using var text = new StreamReader(new MemoryStream(content), Encoding.UTF8, detectEncodingFromByteOrderMarks: true);
        var (keys, number) = (new List<(uint, byte[])>(), 0);
        while (text.ReadLine() is { } line)
        {
            number++;
            if (line.Split('#')[0].Trim() is { Length: > 0 } word)
            {
                if (word == "none")
                {
                    keys.Add((NoKey, []));
                    continue;
                }

                var key = Decode(word) ?? throw new InvalidDataException(Invariant($"line {number} of the key file {path} is not a key: {Advice}"));
                keys.Add((IdOf(key), key));
            }
        }

        return keys.Count > 0 ? new BackupKeys(path, keys) : throw new InvalidDataException($"the key file {path} has no key: {Advice}");
    }

    /// <summary>Whether objects with a key id can be read.</summary>
    public bool Has(uint id) => _keys.Exists(known => known.Id == id);

    /// <summary>Finds a key; it is empty for <see cref="NoKey"/>.</summary>
    /// <exception cref="InvalidDataException">The file does not have it; the message continues a sentence about an object.</exception>
    public byte[] Find(uint id) => _keys.Find(known => known.Id == id).Key ?? throw new InvalidDataException(WhyMissing(id));

    /// <summary>Returns one of these keys alone.</summary>
    public BackupKeys Only(uint id) => new(_path, [(id, Find(id))]);

    /// <summary>Says why an object with a key that the file does not have cannot be read, in a sentence that begins with "it".</summary>
    public string WhyMissing(uint id) => id switch
    {
        NoKey => $"it is not encrypted. To accept such objects, add the line \"none\" at the end of {_path}",
        _ when _path.Length == 0 => Invariant($"it is encrypted with the key {id:x8}. Name the file with that key in --backup-key-file"),
        _ => Invariant($"it is encrypted with the key {id:x8}, which {_path} does not have"),
    };

    private static byte[]? Decode(string word)
    {
        if (word.Length == 2 * KeyBytes && word.All(char.IsAsciiHexDigit))
        {
            return Convert.FromHexString(word);
        }

        var key = new byte[KeyBytes];
        var isBase64 = Base64Text.TryDecode(word, key, out var bytes);
        return isBase64 && bytes == KeyBytes ? key : null;
    }

    private static uint IdOf(byte[] key) => Math.Max(1, BinaryPrimitives.ReadUInt32BigEndian(HMACSHA256.HashData(key, "kvactors backup key id"u8)));
}

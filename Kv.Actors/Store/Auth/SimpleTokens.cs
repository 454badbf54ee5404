using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Kv.Actors.Model;

namespace Kv.Actors.Auth;

/// <summary>The simple tokens that this member accepts, each with its user and expiry. Thread-safe; not part of the replicated state.</summary>
/// <remarks>
/// <code>
///  AbCdEfGhIjKlMnOp.1234      16 random letters, and the index of the log entry of the login
/// </code>
/// The entry, which every member applies, holds only a hash of the letters, so neither the log nor this table reveals a token. A token stays valid until its
/// user's password changes, auth is disabled, or it goes unused for its lifetime. A restarted member knows no tokens, so its clients log in again.
/// </remarks>
/// <param name="life">How long a token lives after its last use on this member.</param>
public sealed class SimpleTokens(TimeSpan life)
{
    /// <summary>The maximum number of tokens per user; a further token replaces the oldest.</summary>
    public const int MaxOfUser = 65_536;

    private const int SweepFrom = 1024;
    private const int MaxSecretLength = 64;

    private readonly ConcurrentDictionary<(UInt128 Hash, ulong Index), Entry> _tokens = new();
    private readonly Dictionary<string, Queue<(UInt128 Hash, ulong Index)>> _byUser = new(StringComparer.Ordinal);
    private int _sweepAt = SweepFrom;

    /// <summary>Number of tokens held, including expired ones that have not been removed yet.</summary>
    public int Count => _tokens.Count;

    /// <summary>Hashes a token's random part to the form that log entries hold: 32 hex digits.</summary>
    public static string Hide(string secret) => Hash(secret).ToString("x32", CultureInfo.InvariantCulture);

    /// <summary>Reads the log index from a token; 0 when it is malformed.</summary>
    public static ulong IndexOf(string token) => TryRead(token, out _, out var index) ? index : 0;

    /// <summary>Adds a token. Called by one thread only. It occasionally removes expired tokens, in amortized O(1).</summary>
    /// <param name="hidden">The result of <see cref="Hide"/>.</param>
    /// <param name="index">The login's log index.</param>
    /// <param name="user">The user who logged in.</param>
    public void Add(string hidden, ulong index, AuthUser user, MonotonicTime now)
    {
        ArgumentNullException.ThrowIfNull(user);
        if (!UInt128.TryParse(hidden, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var hash))
        {
            return;
        }

        _tokens[(hash, index)] = new Entry(user, now.Plus(life));
        if (!_byUser.TryGetValue(user.Name, out var own))
        {
            _byUser[user.Name] = own = new Queue<(UInt128, ulong)>();
        }

        own.Enqueue((hash, index));
        if (own.Count > MaxOfUser)
        {
            _tokens.TryRemove(own.Dequeue(), out _);
        }

        if (_tokens.Count < _sweepAt)
        {
            return;
        }

        foreach (var (old, entry) in _tokens)
        {
            if (entry.Expires < now)
            {
                _tokens.TryRemove(old, out _);
            }
        }

        foreach (var (name, some) in _byUser)
        {
            while (some.TryPeek(out var oldest) && !_tokens.ContainsKey(oldest))
            {
                some.Dequeue();
            }

            if (some.Count == 0)
            {
                _byUser.Remove(name);
            }
        }

        _sweepAt = Math.Max(SweepFrom, 2 * _tokens.Count);
    }

    /// <summary>Finds the user of a token and extends its lifetime; null if the token is unknown, expired or invalidated.</summary>
    /// <param name="token">The token as the client presented it.</param>
    /// <param name="state">The current users.</param>
    public string? FindUser(string token, AuthState state, MonotonicTime now)
    {
        ArgumentNullException.ThrowIfNull(state);
        if (!TryRead(token, out var secret, out var index))
        {
            return null;
        }

        var key = (Hash(secret), index);
        if (!_tokens.TryGetValue(key, out var entry))
        {
            return null;
        }

        if (entry.Expires < now || !state.Users.TryGetValue(entry.User.Name, out var user) || user.Login != entry.User.Login)
        {
            _tokens.TryRemove(key, out _);
            return null;
        }

        entry.Expires = now.Plus(life);
        return user.Name;
    }

    private static bool TryRead(string token, out ReadOnlySpan<char> secret, out ulong index)
    {
        ArgumentNullException.ThrowIfNull(token);
        var dot = token.IndexOf('.', StringComparison.Ordinal);
        secret = token.AsSpan(0, Math.Max(0, dot));
        index = 0;
        return dot is > 0 and <= MaxSecretLength && ulong.TryParse(token.AsSpan(dot + 1), NumberStyles.None, CultureInfo.InvariantCulture, out index);
    }

    private static UInt128 Hash(ReadOnlySpan<char> secret)
    {
        Span<byte> bytes = stackalloc byte[MaxSecretLength * 3];
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(bytes[..Encoding.UTF8.GetBytes(secret, bytes)], hash);
        return BinaryPrimitives.ReadUInt128BigEndian(hash);
    }

    private sealed class Entry(AuthUser user, MonotonicTime expires)
    {
        private long _expires = expires.Nanoseconds;

        public AuthUser User { get; } = user;

        public MonotonicTime Expires
        {
            get => new(Interlocked.Read(ref _expires));
            set => Interlocked.Exchange(ref _expires, value.Nanoseconds);
        }
    }
}

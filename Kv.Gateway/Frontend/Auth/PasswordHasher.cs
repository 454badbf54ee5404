using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Kv.Actors.Auth;
using Kv.Gateway.Platform;
using Bcrypt = BCrypt.Net.BCrypt;

namespace Kv.Gateway.Auth;

/// <summary>
/// Hashes and verifies passwords with bcrypt, which is slow by design, on a few threads of lowest priority, so that reads and
/// writes do not wait.
/// </summary>
/// <remarks>
/// On a busy machine those threads hardly run, so one more thread has normal priority. It takes the first few waiting logins and sleeps as long as it has
/// worked, which limits it to half a processor. The low-priority threads take the overflow. A verified password is cached as a keyed hash until the user
/// changes it, so a client that logs in for each call pays for bcrypt once. A wrong password costs bcrypt every time.
/// </remarks>
internal sealed class PasswordHasher : IDisposable
{
    /// <summary>Limit of callers that wait; more are refused.</summary>
    public const int MaxWaiting = 1024;

    /// <summary>Limit of callers that wait for the normal-priority thread.</summary>
    private const int MaxPriorityWaiting = 4;

    /// <summary>Size limit of a password in bytes of UTF-8, as bcrypt ignores the rest.</summary>
    public const int MaxPasswordBytes = 72;

    private readonly int _cost;
    private readonly BlockingCollection<Action> _work = new(MaxWaiting);
    private readonly BlockingCollection<Action> _priorityWork = new(MaxPriorityWaiting);
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly ConditionalWeakTable<AuthLogin, byte[]> _verified = [];
    private readonly ConditionalWeakTable<AuthLogin, Check> _latest = [];
    private readonly Lazy<string> _anyHash;
    private readonly Lock _gate = new();
    private bool _started;
    private volatile bool _isEnded;

    /// <param name="cost">Cost of new hashes, 4 to 31.</param>
    public PasswordHasher(int cost)
    {
        _cost = cost;
        _anyHash = new Lazy<string>(() => Bcrypt.HashPassword("", cost));
    }

    /// <summary>Hashes a new password, such as <c>$2a$10$…</c>; null when too many callers wait.</summary>
    /// <param name="salt">The beginning of another hash, with its cost and salt; null for a random salt.</param>
    public Task<string?> HashAsync(string password, string? salt = null) =>
        RunAsync<string?>(() => Bcrypt.HashPassword(password, salt ?? Bcrypt.GenerateSalt(_cost)), refused: null);

    /// <summary>Verifies a user's password; null when too many callers wait.</summary>
    /// <param name="password">As the client gave it.</param>
    /// <param name="login">The user's login; null for an unknown user, which takes as long as a wrong password.</param>
    /// <param name="cancel">Cancelled when the caller disconnects; the hash is then skipped.</param>
    public Task<bool?> VerifyAsync(string password, AuthLogin? login, CancellationToken cancel = default)
    {
        var digest = HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes(password));
        if (IsVerified(login, digest))
        {
            return Task.FromResult<bool?>(true);
        }

        if (login is null)
        {
            return CheckAsync(password, digest, login, cancel);
        }

        using var locked = _gate.EnterScope();
        if (_latest.TryGetValue(login, out var latest) && !latest.Result.IsCompleted && CryptographicOperations.FixedTimeEquals(digest, latest.Digest))
        {
            return VerifyAfterAsync(latest, password, login, cancel);
        }

        var check = new Check(digest, CheckAsync(password, digest, login, cancel));
        _latest.AddOrUpdate(login, check);
        return check.Result;
    }

    /// <summary>Stops the threads; waiting callers are refused.</summary>
    public void Dispose()
    {
        _isEnded = true;
        _work.CompleteAdding();
        _priorityWork.CompleteAdding();
    }

    private static bool Matches(string password, string hash)
    {
        const int hashLength = 60;
        try
        {
            return hash.Length == hashLength && Bcrypt.Verify(password, hash);
        }
        catch (Exception unreadable) when (unreadable is BCrypt.Net.SaltParseException or ArgumentException or FormatException)
        {
            return false;                                      // a malformed stored hash matches no password
        }
    }

    private bool IsVerified(AuthLogin? login, byte[] digest) =>
        login is not null && _verified.TryGetValue(login, out var known) && CryptographicOperations.FixedTimeEquals(digest, known);

    /// <summary>Waits for a running check of the same password, without a thread. Only its success is shared.</summary>
    private async Task<bool?> VerifyAfterAsync(Check running, string password, AuthLogin login, CancellationToken cancel)
    {
        var result = await running.Result.ConfigureAwait(false);
        return result == true || _isEnded ? result : await CheckAsync(password, running.Digest, login, cancel).ConfigureAwait(false);
    }

    private Task<bool?> CheckAsync(string password, byte[] digest, AuthLogin? login, CancellationToken cancel) =>
        RunAsync<bool?>(() => cancel.IsCancellationRequested ? null : Verify(password, digest, login), refused: null);

    private bool Verify(string password, byte[] digest, AuthLogin? login)
    {
        if (IsVerified(login, digest))
        {
            return true;                                       // while this check waited
        }

        var hash = login is { Hash.IsEmpty: false } ? login.Hash.ToStringUtf8() : null;
        if (!Matches(password, hash ?? _anyHash.Value) || hash is null)   // in this order, so that a missing password takes as long as a wrong password
        {
            return false;
        }

        _verified.AddOrUpdate(login!, digest);
        return true;
    }

    private Task<T> RunAsync<T>(Func<T> work, T refused)
    {
        Start();
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        return _priorityWork.TryAdd(Complete) || _work.TryAdd(Complete) ? done.Task : Task.FromResult(refused);

        void Complete()
        {
            try
            {
                done.SetResult(_isEnded ? refused : work());
            }
            catch (Exception failure)
            {
                done.SetException(failure);
            }
        }
    }

    /// <summary>Starts the threads on first use, because most members never see a password.</summary>
    private void Start()
    {
        lock (_gate)
        {
            if (_started)
            {
                return;
            }

            _started = true;
            for (var i = 0; i < (Environment.ProcessorCount + 1) / 2; i++)
            {
                new Thread(Work) { IsBackground = true, Name = "passwords", Priority = ThreadPriority.Lowest }.Start();
            }

            new Thread(WorkAtNormalPriority) { IsBackground = true, Name = "passwords" }.Start();
        }
    }

    private void WorkAtNormalPriority()
    {
        foreach (var work in _priorityWork.GetConsumingEnumerable())
        {
            var started = Stopwatch.GetTimestamp();
            work();
            Thread.Sleep(Stopwatch.GetElapsedTime(started));
        }
    }

    private void Work()
    {
        if (OperatingSystem.IsLinux())
        {
            Libc.LowerPriority();                              // on Linux the runtime ignores ThreadPriority
        }

        foreach (var work in _work.GetConsumingEnumerable())
        {
            work();
        }
    }

    private sealed record Check(byte[] Digest, Task<bool?> Result);
}

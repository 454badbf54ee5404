using System.Globalization;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.V2;
using Kv.Actors.Model;
using Kv.Gateway.Config;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.V2;

/// <summary>Reads a <see cref="V2Request"/> from the form and the query of an HTTP request. The first invalid parameter decides the error.</summary>
internal sealed class V2RequestReader
{
    /// <summary>The limit on a path's depth. Each part adds two levels to a recursive response, and the JSON writer allows 1,000.</summary>
    private const int MaxParts = 400;

    private readonly IFormCollection _form;
    private readonly IQueryCollection _query;
    private V2Error? _error;

    private V2RequestReader(IFormCollection form, IQueryCollection query) => (_form, _query) = (form, query);

    /// <summary>Returns the operation for an HTTP method; null if the method is not allowed.</summary>
    public static V2Operation? OperationOf(string method) => method switch
    {
        "GET" or "HEAD" => V2Operation.Get,
        "PUT" => V2Operation.Set,
        "POST" => V2Operation.CreateInOrder,
        "DELETE" => V2Operation.Delete,
        _ => null,
    };

    /// <summary>Reads and validates the parameters.</summary>
    /// <param name="operation">The operation for its method.</param>
    /// <param name="path">The part of its path after <c>/v2/keys</c>.</param>
    public static async Task<AdapterResult<V2Request>> ReadAsync(HttpRequest http, V2Operation operation, string path)
    {
        IFormCollection form;
        try
        {
            form = http.HasFormContentType
                ? await http.ReadFormAsync(new FormOptions { ValueLengthLimit = Limits.DefaultMaxRequestBytes }).ConfigureAwait(false)
                : FormCollection.Empty;
        }
        catch (InvalidDataException invalid)
        {
            return new V2Error(V2ErrorCode.InvalidForm, invalid.Message);
        }

        return new V2RequestReader(form, http.Query).Read(operation, path);
    }

    private AdapterResult<V2Request> Read(V2Operation operation, string path)
    {
        Require(Field("prevValue") is not "", V2ErrorCode.NoPreviousValue, "\"prevValue\" cannot be empty");
        Require(path.Count('/') <= MaxParts, V2ErrorCode.InvalidField, $"a path has at most {MaxParts} parts");
        var request = new V2Request(operation, "/" + path.Trim('/'))
        {
            PreviousIndex = Index("prevIndex"),
            WaitIndex = Index("waitIndex"),
            IsRecursive = Bool("recursive"),
            IsQuorum = Bool("quorum"),
            IsWait = Bool("wait"),
            IsDirectory = Bool("dir"),
            IsStream = Bool("stream"),
            IsBrief = Bool("noValueOnSuccess"),
            IsRefresh = Bool("refresh"),
            Value = Field("value") ?? "",
            PreviousValue = Field("prevValue"),
            MustExist = OptionalBool("prevExist", nameInError: "prevExist"),
            TtlSeconds = Ttl(),
        };
        _ = Bool("sorted");                                    // only validated: listings are always sorted
        Require(!request.IsWait || operation == V2Operation.Get, V2ErrorCode.InvalidField, "\"wait\" can only be used with GET requests");
        Require(!request.IsRefresh || request.Value.Length == 0, V2ErrorCode.ValueOnRefresh, "A value was provided on a refresh");
        Require(!request.IsRefresh || request.TtlSeconds is not null, V2ErrorCode.NoTtlOnRefresh, "No TTL value set");
        return _error is null ? request : _error;
    }

    private string? Field(string name) => _form.TryGetValue(name, out var value) || _query.TryGetValue(name, out value) ? value[0] : null;

    private bool Bool(string name) => OptionalBool(name, nameInError: $"\"{name}\"") ?? false;

    private bool? OptionalBool(string name, string nameInError)
    {
        if (Field(name) is not { } text)
        {
            return null;
        }

        var value = FlagText.Bool(text);
        Require(value is not null, V2ErrorCode.InvalidField, $"invalid value for {nameInError}");
        return value;
    }

    private long Index(string name)
    {
        if (Field(name) is not { } text)
        {
            return 0;
        }

        var isNumber = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var index);
        Require(isNumber, V2ErrorCode.NoIndexNumber, $"invalid value for \"{name}\"");
        return index;
    }

    private uint? Ttl()
    {
        if (Field("ttl") is not { Length: > 0 } text)
        {
            return null;
        }

        Require(uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds), V2ErrorCode.NoTtlNumber, "invalid value for \"ttl\"");
        return seconds;
    }

    private void Require(bool condition, V2ErrorCode code, string cause)
    {
        if (!condition)
        {
            _error ??= new V2Error(code, cause);
        }
    }
}
